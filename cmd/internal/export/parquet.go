package export

import (
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/extensions"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/rollout"
)

// groupBytes is the size of the texts and pictures at which a row group ends.
const groupBytes = 32 << 20

// Parquet writes one row for each conversation, and returns their number. Each message has the type JSON,
// because a struct would give each tool call the arguments of all others.
func (c *Chosen) Parquet(w io.Writer) (n int, err error) {
	text := arrow.BinaryTypes.String
	message, err := extensions.NewJSONType(text)
	if err != nil {
		return 0, err
	}
	schema := arrow.NewSchema([]arrow.Field{
		{Name: "messages", Type: arrow.ListOf(message)}, {Name: "tools", Type: text}, {Name: "task_id", Type: text},
		{Name: "rollout_id", Type: text}, {Name: "source", Type: text}, {Name: "agent", Type: text},
		{Name: "reward", Type: arrow.PrimitiveTypes.Float64, Nullable: true},
	}, nil)
	if c.pictures {
		schema = withImages(schema)
	}
	// The writer would close w, which belongs to the caller.
	file, err := pqarrow.NewFileWriter(schema, struct{ io.Writer }{w}, parquet.NewWriterProperties(parquet.WithCompression(compress.Codecs.Snappy)), pqarrow.DefaultWriterProps())
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	rows := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	size := 0
	defer rows.Release()
	flush := func() error {
		group := rows.NewRecordBatch()
		defer group.Release()
		size = 0
		return file.Write(group)
	}
	for s, err := range c.conversations() {
		if err != nil {
			return 0, err
		}
		if size >= groupBytes {
			if err := flush(); err != nil {
				return 0, err
			}
		}
		talk, err := c.conversationOf(s)
		if err != nil {
			return 0, err
		}
		appendRow(rows, s, talk.messages)
		size += len(talk.messages) + len(s.Tools)
		if c.pictures {
			files, err := appendImages(rows, talk.images)
			if err != nil {
				return 0, err
			}
			size += files
		}
		n++
	}
	return n, flush()
}

// withImages adds the column `images`. Its type and the metadata make Hugging Face's datasets read PIL images.
func withImages(schema *arrow.Schema) *arrow.Schema {
	image := arrow.StructOf(
		arrow.Field{Name: "bytes", Type: arrow.BinaryTypes.Binary, Nullable: true},
		arrow.Field{Name: "path", Type: arrow.BinaryTypes.String, Nullable: true},
	)
	features := arrow.MetadataFrom(map[string]string{"huggingface": `{"info": {"features": {"images": [{"_type": "Image"}]}}}`})
	return arrow.NewSchema(append(schema.Fields(), arrow.Field{Name: "images", Type: arrow.ListOf(image), Nullable: true}), &features)
}

// appendImages fills the last column, and returns the size of the files.
func appendImages(rows *array.RecordBuilder, pictures []rollout.Picture) (size int, err error) {
	list := rows.Field(len(rows.Fields()) - 1).(*array.ListBuilder)
	list.Append(true)
	images := list.ValueBuilder().(*array.StructBuilder)
	for _, p := range pictures {
		file, err := p.Bytes()
		if err != nil {
			return 0, err
		}
		images.Append(true)
		images.FieldBuilder(0).(*array.BinaryBuilder).Append(file)
		images.FieldBuilder(1).AppendNull()
		size += len(file)
	}
	return size, nil
}

func appendRow(rows *array.RecordBuilder, s *dataset.Sample, messages []byte) {
	list := rows.Field(0).(*array.ListBuilder)
	list.Append(true)
	for _, m := range gjson.ParseBytes(messages).Array() {
		list.ValueBuilder().(*array.ExtensionBuilder).Builder.(*array.StringBuilder).Append(m.Raw)
	}
	for i, text := range []string{toolsOf(s), string(s.TaskID), string(s.RolloutID), s.Info.Task.Source, s.Agent} {
		rows.Field(1 + i).(*array.StringBuilder).Append(text)
	}
	if reward := rows.Field(6).(*array.Float64Builder); s.Reward == nil {
		reward.AppendNull()
	} else {
		reward.Append(*s.Reward)
	}
}
