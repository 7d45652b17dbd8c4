package dataset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/apache/arrow/go/v17/arrow/ipc"
)

// Encoded is one record batch of `samples`, as it stands in an Arrow stream.
type Encoded []byte

// endOfStream is the length of the mark that ends an Arrow stream.
const endOfStream = 8

// Encode returns rows as one record batch. [Stream] can then send them without copying.
func Encode(rows []*Sample) (Encoded, error) {
	fields := tableSamples.columns(FormatVersion)
	bound := bind(fields, sampleEncoders)
	schema := arrow.NewSchema(fields, nil)
	batch := array.NewRecordBuilder(recycled, schema)
	defer batch.Release()
	size := 0
	var encoder infoEncoder
	reserveArrays(batch, rows)
	for _, s := range rows {
		info, err := encoder.encode(s.Info)
		if err != nil {
			return nil, fmt.Errorf("encode the info of row %s: %w", s.SampleID, err)
		}
		size += s.bytes(info)
		if size > math.MaxInt32 {
			return nil, fmt.Errorf("the training sequences of task %s take more than 2 GiB, which is the most for one group of a batch: lower search.size, or record fewer arrays", s.TaskID)
		}
		encodeRow(batch.Field, bound, &sampleRow{s, info})
	}
	record := batch.NewRecord()
	defer record.Release()
	out := bytes.NewBuffer(make([]byte, 0, size+8<<10))
	w := ipc.NewWriter(out, ipc.WithSchema(schema))
	if err := errors.Join(w.Write(record), w.Close()); err != nil {
		return nil, err
	}
	// Cut off the schema and the end mark. The stream begins with a marker and the schema's length, of four bytes each,
	// and then the schema.
	b := out.Bytes()
	return b[8+binary.LittleEndian.Uint32(b[4:]) : len(b)-endOfStream], nil
}

// Stream returns the parts of an Arrow stream with these record batches. The stream has the schema of a shard of
// `samples`, with the keys in more added to its metadata.
func Stream(m Metadata, more map[string]string, batches []Encoded) ([][]byte, error) {
	schema := m.schema(tableSamples, repeatingFormat)
	keys := schema.Metadata().ToMap()
	maps.Copy(keys, more)
	var empty bytes.Buffer
	schema = arrow.NewSchema(schema.Fields(), new(arrow.MetadataFrom(keys)))
	// A stream without batches is the schema and the end mark. The batches go between the two.
	if err := ipc.NewWriter(&empty, ipc.WithSchema(schema)).Close(); err != nil {
		return nil, err
	}
	parts := [][]byte{empty.Next(empty.Len() - endOfStream)}
	for _, b := range batches {
		parts = append(parts, b)
	}
	return append(parts, empty.Bytes()), nil
}
