package export

import (
	"encoding/json"
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/extensions"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"

	"focus/rollout"
)

// groupBytes is the size of the texts and pictures at which a row group ends.
const groupBytes = 32 << 20

// Parquet writes one row for each example, and returns their number. Each message has the type JSON,
// because a struct would give each tool call the arguments of all others.
func (c *Chosen) Parquet(w io.Writer) (n int, err error) {
	schema, err := c.schema()
	if err != nil {
		return 0, err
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
	for e, err := range c.examples() {
		if err != nil {
			return 0, err
		}
		if size >= groupBytes {
			if err := flush(); err != nil {
				return 0, err
			}
		}
		talk, err := c.conversationOf(e)
		if err != nil {
			return 0, err
		}
		size += c.appendRow(rows, e, talk)
		if c.Pictures {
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

func (c *Chosen) schema() (*arrow.Schema, error) {
	message, err := extensions.NewJSONType(arrow.BinaryTypes.String)
	if err != nil {
		return nil, err
	}
	var fields []arrow.Field
	for _, name := range c.messageColumns() {
		fields = append(fields, arrow.Field{Name: name, Type: arrow.ListOf(message)})
	}
	types := map[valueType]arrow.DataType{
		typeText: arrow.BinaryTypes.String, typeBool: arrow.FixedWidthTypes.Boolean,
		typeInt: arrow.PrimitiveTypes.Int64, typeFloat: arrow.PrimitiveTypes.Float64, typeObject: message,
	}
	for _, col := range c.columns {
		of := types[col.of]
		if col.list {
			of = arrow.ListOf(of)
		}
		fields = append(fields, arrow.Field{Name: col.name, Type: of, Nullable: col.nullable})
	}
	schema := arrow.NewSchema(fields, nil)
	if c.Pictures {
		schema = withImages(schema)
	}
	return schema, nil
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

// appendRow fills all columns but `images`, and returns the size of their texts.
func (c *Chosen) appendRow(rows *array.RecordBuilder, e example, talk conversation) (size int) {
	lists := c.messageLists(e, talk.messages)
	for i, messages := range lists {
		list := rows.Field(i).(*array.ListBuilder)
		list.Append(true)
		for _, m := range messages {
			list.ValueBuilder().(*array.ExtensionBuilder).Builder.(*array.StringBuilder).Append(string(m))
			size += len(m)
		}
	}
	for i, col := range c.columns {
		size += appendValue(rows.Field(len(lists)+i), col.value(e))
	}
	return size
}

// appendValue adds the value of a column, and returns the size of its texts.
func appendValue(to array.Builder, value any) (size int) {
	switch value := value.(type) {
	case []any:
		list := to.(*array.ListBuilder)
		list.Append(true)
		for _, item := range value {
			size += appendValue(list.ValueBuilder(), item)
		}
	case string:
		to.(*array.StringBuilder).Append(value)
		size += len(value)
	case json.RawMessage:
		to.(*array.ExtensionBuilder).Builder.(*array.StringBuilder).Append(string(value))
		size += len(value)
	case bool:
		to.(*array.BooleanBuilder).Append(value)
	case int64:
		to.(*array.Int64Builder).Append(value)
	case float64:
		to.(*array.Float64Builder).Append(value)
	default:
		to.AppendNull()
	}
	return size
}
