package rowfile

import (
	"errors"
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/parquet/file"
)

// checkLevels reads the nested columns of a Parquet row group once more, to find damage in the definition levels,
// which say which rows have a value. The Arrow library takes a level that is too high for a null, and then gives each
// later row the value of the row before.
func checkLevels(group *file.RowGroupReader) error {
	for i := range group.NumColumns() {
		descriptor := group.MetaData().Schema.Column(i)
		highest := descriptor.MaxDefinitionLevel()
		// A definition level has only as many bits as the highest level needs. If the highest is 1, 3 or 7, no level
		// can be too high.
		fillsItsBits := highest&(highest+1) == 0
		if fillsItsBits {
			continue
		}
		if err := checkColumn(group, i, highest); err != nil {
			return unreadable(fmt.Errorf("column %q: %w", descriptor.Path(), err))
		}
	}
	return nil
}

func checkColumn(group *file.RowGroupReader, i int, highest int16) (err error) {
	column, err := group.Column(i)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, column.Close()) }()
	switch c := column.(type) {
	case *file.ByteArrayColumnChunkReader:
		return levelsUpTo(highest, c.ReadBatch)
	case *file.Int32ColumnChunkReader:
		return levelsUpTo(highest, c.ReadBatch)
	case *file.Int64ColumnChunkReader:
		return levelsUpTo(highest, c.ReadBatch)
	case *file.Float32ColumnChunkReader:
		return levelsUpTo(highest, c.ReadBatch)
	case *file.Float64ColumnChunkReader:
		return levelsUpTo(highest, c.ReadBatch)
	case *file.BooleanColumnChunkReader:
		return levelsUpTo(highest, c.ReadBatch)
	}
	return nil
}

func levelsUpTo[T any](highest int16, read func(int64, []T, []int16, []int16) (int64, int, error)) error {
	values, levels := make([]T, parquetBatch), make([]int16, parquetBatch)
	for {
		n, _, err := read(parquetBatch, values, levels, nil)
		if err != nil || n == 0 {
			return err
		}
		if slices.Max(levels[:n]) > highest {
			return errors.New("a definition level is out of range")
		}
	}
}
