package rowfile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/apache/arrow-go/v18/parquet/schema"
)

// parquetBatch is the number of rows that are decoded at once.
const parquetBatch = 256

// batchBytes is about the most bytes that the rows of one decoded batch may have together. Rows with images make
// smaller batches.
const batchBytes = 8 << 20

// collectEvery is the number of batches between two garbage collections. DuckDB writes a column of a
// row group as one page, and Go would let the heap grow to twice the size of such pages.
const collectEvery = 32

// parquet reads one row group at a time and counts the rows of each column. The Arrow library's own loop takes a
// damaged page for the end of its column and goes on in the next row group, which gives prompts the answers of other
// rows.
func (r Reader) parquet(f *os.File) error {
	if err := registerCodecs(); err != nil {
		return err
	}
	props := parquet.NewReaderProperties(memory.DefaultAllocator)
	props.BufferedStreamEnabled = true // stream the pages, because one row group can be the whole file
	// The Arrow library's default limits are below the size of the pages that pyarrow writes for long values, such as
	// test cases.
	props.MaxCompressedPageSize, props.MaxUncompressedPageSize = math.MaxInt32, math.MaxInt32
	p, err := file.NewParquetReader(f, file.WithReadProps(props))
	if err != nil {
		return unreadable(err)
	}
	w := r.batchWriter()
	w.jsonLeaves = jsonLeaves(p)
	table, err := openTable(p)
	if err != nil {
		return unreadable(err)
	}
	for group := range p.NumRowGroups() {
		if err := readGroup(f, table, group, w); err != nil {
			return fmt.Errorf("row group %d of %d: %w", group+1, p.NumRowGroups(), err)
		}
	}
	// Early Parquet writers in Rust left the total number of rows at 0.
	if total := p.NumRows(); total != 0 && total != int64(w.rows) {
		return unreadable(fmt.Errorf("the row groups have %d rows, and the footer says %d", w.rows, total))
	}
	return nil
}

// storedSchema is the key in a Parquet file's metadata under which writers that know Arrow store the types of the
// columns.
const storedSchema = "ARROW:schema"

// openTable opens a Parquet file as an Arrow table. It ignores the stored Arrow types if the library cannot apply them,
// as for durations. Parquet's own types give the same values, with times in UTC.
func openTable(p *file.Reader) (*pqarrow.FileReader, error) {
	props := pqarrow.ArrowReadProperties{BatchSize: parquetBatch, PreAllocBinaryData: true}
	table, err := pqarrow.NewFileReader(p, props, memory.DefaultAllocator)
	if err == nil && !slices.ContainsFunc(table.Manifest.Fields, hasDuration) {
		return table, nil
	}
	for _, entry := range p.MetaData().KeyValueMetadata() {
		if entry.Key == storedSchema {
			entry.Key = ""
		}
	}
	return pqarrow.NewFileReader(p, props, memory.DefaultAllocator)
}

func hasDuration(f pqarrow.SchemaField) bool {
	return f.Field.Type.ID() == arrow.DURATION || slices.ContainsFunc(f.Children, hasDuration)
}

// jsonLeaves finds the columns with the type Json of Hugging Face datasets, also inside lists.
func jsonLeaves(p *file.Reader) []bool {
	meta := p.MetaData()
	out := make([]bool, meta.Schema.NumColumns())
	if meta.KeyValueMetadata().FindValue(storedSchema) != nil {
		for i := range out {
			_, out[i] = meta.Schema.Column(i).LogicalType().(schema.JSONLogicalType)
		}
	}
	return out
}

// readGroup checks a row group of a Parquet file and passes on its rows.
func readGroup(f *os.File, table *pqarrow.FileReader, group int, w *batchWriter) error {
	meta := table.ParquetReader().MetaData()
	if err := verifyGroup(f, meta.RowGroup(group)); err != nil {
		return err
	}
	left := int(meta.RowGroup(group).NumRows())
	if left == 0 {
		return nil
	}
	leaves := map[int]bool{}
	for i := range meta.Schema.NumColumns() {
		leaves[i] = true
	}
	var readers []*pqarrow.ColumnReader
	var fields []arrow.Field
	for i := range table.Manifest.Fields {
		r, err := table.GetFieldReader(context.Background(), i, leaves, []int{group})
		if err != nil {
			return unreadable(err)
		}
		defer r.Release()
		readers = append(readers, r)
		fields = append(fields, *r.Field())
	}
	// The row group is read to its end even if the caller wants no more rows, because only there does a column show
	// that it has lost a page.
	var errWrite error
	columns := make([]arrow.Array, len(readers))
	largePages := strings.HasPrefix(meta.GetCreatedBy(), "DuckDB")
	rowBytes := max(1, meta.RowGroup(group).TotalByteSize()/int64(left))
	batch := int(min(parquetBatch, 1+batchBytes/rowBytes))
	for n := 0; left > 0; n, left = n+1, left-batch {
		if largePages && n%collectEvery == 0 && left > collectEvery*batch {
			runtime.GC()
		}
		for i, r := range readers {
			var err error
			columns[i], err = nextBatch(r, batch, left)
			if err != nil {
				return unreadable(fmt.Errorf("column %q: %w", fields[i].Name, err))
			}
		}
		if errWrite == nil {
			errWrite = w.write(fields, columns, min(left, batch))
		}
	}
	return cmp.Or(checkLevels(table.ParquetReader().RowGroup(group)), errWrite)
}

// nextBatch returns the next batch of values of a Parquet column. It returns an error if the column turns out not to
// have exactly left rows remaining.
func nextBatch(r *pqarrow.ColumnReader, batch, left int) (arrow.Array, error) {
	ask := batch
	if left <= batch {
		ask = left + 1 // ask for one more, to find a column with too many rows
	}
	chunks, err := r.NextBatch(int64(ask))
	switch {
	case err != nil:
		return nil, err
	case chunks.Len() > left:
		return nil, errors.New("it has more rows than the footer says")
	case chunks.Len() < min(left, batch):
		return nil, fmt.Errorf("it has %d rows fewer than the footer says", left-chunks.Len())
	case len(chunks.Chunks()) == 1:
		return chunks.Chunk(0), nil
	}
	return array.Concatenate(chunks.Chunks(), memory.DefaultAllocator)
}
