package training

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/goccy/go-json"

	"focus/dataset"
	"focus/internal/task/largevalue"
)

// infoStart stands before the task in the column info.
const infoStart = `{"task":`

// groupBatch is the record batch of a group. It has the large values of its task once, and not in each row.
type groupBatch struct {
	rows dataset.Encoded
	// wholeTask is the JSON of the task, and shortTask what the rows have in its place. Both are nil if the task has no
	// large value.
	wholeTask, shortTask []byte
}

// encodeGroup encodes rows that all have the same task.
func encodeGroup(rows []*dataset.Sample) (g groupBatch, err error) {
	var task dataset.TaskInfo
	if len(rows) > 0 {
		task = rows[0].Info.Task
	}
	cut, values := largevalue.Task{Truth: task.Truth, Meta: task.Meta}.Cut()
	if len(values) == 0 {
		g.rows, err = dataset.Encode(rows)
		return g, err
	}
	short := task
	short.Truth = cut.Truth
	short.Meta = cut.Meta
	short.Large = cut.Places
	g.wholeTask, err = json.MarshalWithOption(task, json.DisableHTMLEscape())
	if err != nil {
		return g, err
	}
	g.shortTask, err = json.MarshalWithOption(short, json.DisableHTMLEscape())
	if err != nil {
		return g, err
	}
	shortRows := make([]*dataset.Sample, len(rows))
	for i, row := range rows {
		shortRows[i] = new(*row)
		shortRows[i].Info.Task = short
	}
	g.rows, err = dataset.Encode(shortRows)
	return g, err
}

// repeated returns the parts of the record batch in which each row has the whole task. They all share the memory of that
// task. Arrow's writer would need all copies in one buffer, so this changes the lengths in the encoded batch itself.
// info is the result of [infoBuffer].
func (g groupBatch) repeated(info int) ([][]byte, error) {
	if g.wholeTask == nil {
		return [][]byte{g.rows}, nil
	}
	// A message has a marker, the length of its header, the header and the body.
	bodyAt := 8 + int(binary.LittleEndian.Uint32(g.rows[4:]))
	header, body := flatBuffer(bytes.Clone(g.rows[:bodyAt])), g.rows[bodyAt:]
	message := header.follow(8)
	record := header.follow(header.field(message, messageHeader))
	list := header.follow(header.field(record, recordBuffers))
	buffers := header.uint32(list)
	startOf := func(buffer int) int { return list + 4 + 16*buffer }
	lengthOf := func(buffer int) int { return startOf(buffer) + 8 }

	rows := header.int64(header.field(record, recordLength))
	offsetsAt, textAt := header.int64(startOf(info-1)), header.int64(startOf(info))
	oldLength := header.int64(lengthOf(info))
	growth := len(g.wholeTask) - len(g.shortTask)
	length := oldLength + rows*growth
	if length > math.MaxInt32 {
		return nil, fmt.Errorf("%d copies of the columns of a task take more than 2 GiB: send the header %s: once", rows, LargeColumnsHeader)
	}
	offsets := bytes.Clone(body[offsetsAt:textAt])
	parts := [][]byte{header, body[:offsetsAt], offsets}
	start := 0
	for row := range rows {
		endAt := 4 * (row + 1)
		end := flatBuffer(offsets).uint32(endAt)
		text := body[textAt+start : textAt+end]
		parts = append(parts, text[:len(infoStart)], g.wholeTask, text[len(infoStart)+len(g.shortTask):])
		binary.LittleEndian.PutUint32(offsets[endAt:], uint32(end+(row+1)*growth))
		start = end
	}
	parts = append(parts, make([]byte, padded(length)-length), body[textAt+padded(oldLength):])

	shift := padded(length) - padded(oldLength)
	header.add(lengthOf(info), length-oldLength)
	for later := info + 1; later < buffers; later++ {
		header.add(startOf(later), shift)
	}
	header.add(header.field(message, messageBodyLength), shift)
	return parts, nil
}

// padded returns the room that a buffer takes in a body.
func padded(length int) int { return (length + 7) &^ 7 }

// infoBuffer returns which buffer of a record batch has the text of the column info. The one before it has the offsets.
// schema is the beginning of a stream.
func infoBuffer(schema []byte) (int, error) {
	r, err := ipc.NewReader(bytes.NewReader(schema))
	if err != nil {
		return 0, err
	}
	defer r.Release()
	info := r.Schema().FieldIndices("info")[0]
	return countBuffers(r.Schema().Fields()[:info+1]) - 1, nil
}

func countBuffers(fields []arrow.Field) (n int) {
	for _, f := range fields {
		n += len(f.Type.Layout().Buffers)
		if nested, ok := f.Type.(arrow.NestedType); ok {
			n += countBuffers(nested.Fields())
		}
	}
	return n
}

// The numbers of fields in Arrow's Message.fbs.
const (
	messageHeader     = 2
	messageBodyLength = 3
	recordLength      = 0
	recordBuffers     = 2
)

// flatBuffer is a header that [dataset.Encode] has written. Its methods take and return positions in it.
type flatBuffer []byte

func (b flatBuffer) uint32(at int) int { return int(binary.LittleEndian.Uint32(b[at:])) }
func (b flatBuffer) int64(at int) int  { return int(binary.LittleEndian.Uint64(b[at:])) }
func (b flatBuffer) add(at, n int)     { binary.LittleEndian.PutUint64(b[at:], uint64(b.int64(at)+n)) }

// follow returns the table or vector to which an offset points.
func (b flatBuffer) follow(at int) int { return at + b.uint32(at) }

// field returns where a table has a field that is not 0.
func (b flatBuffer) field(table, number int) int {
	vtable := table - int(int32(b.uint32(table)))
	return table + int(binary.LittleEndian.Uint16(b[vtable+4+2*number:]))
}
