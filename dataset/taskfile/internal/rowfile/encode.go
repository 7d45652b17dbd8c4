package rowfile

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"focus/dataset/taskfile/internal/jsontext"
)

// encoder appends the value at an index of an Arrow array as JSON.
type encoder func(dst []byte, i int) []byte

// encoders makes the JSON encoders for the columns of one Arrow record batch.
type encoders struct {
	// jsonLeaves says whether a column's texts are JSON, for each column of a Parquet file that has no encoder yet.
	jsonLeaves []bool
	// base64 is the name of the column whose bytes are written in base64. See [Reader].Base64.
	base64 string
	// pictureLeaves says which columns of bytes have had an image so far, by their position among such columns. It is
	// nil without [Reader].Pictures. binaries counts the columns of bytes.
	pictureLeaves map[int]bool
	binaries      int
	// tooLong says that a text was left out, because its row would be longer than maxRow.
	tooLong bool
}

func (e *encoders) of(f arrow.Field, a arrow.Array) encoder {
	value := e.nonNull(f, a)
	if a.NullN() == 0 {
		return value
	}
	return func(dst []byte, i int) []byte {
		if a.IsNull(i) {
			return append(dst, "null"...)
		}
		return value(dst, i)
	}
}

func (e *encoders) nonNull(f arrow.Field, a arrow.Array) encoder {
	switch a := a.(type) {
	case array.ExtensionArray:
		f.Metadata = arrow.NewMetadata([]string{ipc.ExtensionTypeKeyName}, []string{a.ExtensionType().ExtensionName()})
		return e.of(f, a.Storage())
	case *array.Dictionary:
		value := e.of(f, a.Dictionary())
		return func(dst []byte, i int) []byte { return value(dst, a.GetValueIndex(i)) }
	case *array.Struct:
		fields := a.DataType().(*arrow.StructType).Fields()
		// Unwrap a nested list from an old Avro writer, which the Arrow library takes for an object around a list.
		if len(fields) == 1 && fields[0].Name == "array" && !fields[0].Nullable && fields[0].Type.ID() == arrow.LIST {
			return e.of(fields[0], a.Field(0))
		}
		columns := make([]arrow.Array, a.NumField())
		for i := range columns {
			columns[i] = a.Field(i)
		}
		return e.object(fields, columns)
	case *array.Map:
		e.takeLeaf() // the keys of a map are a column of the Parquet file too
		item := e.of(a.DataType().(*arrow.MapType).ItemField(), a.Items())
		return sequence(a, "{}", func(dst []byte, i int) []byte { return item(jsontext.AppendKey(dst, a.Keys().ValueStr(i)), i) })
	case array.ListLike:
		return sequence(a, "[]", e.of(a.DataType().(arrow.ListLikeType).ElemField(), a.ListValues()))
	}
	extension, _ := f.Metadata.GetValue(ipc.ExtensionTypeKeyName)
	jsonLeaf := e.takeLeaf()
	if binary, ok := a.(binaryArray); ok && e.base64 != "" && f.Name == e.base64 {
		text := e.bounded(jsontext.AppendText)
		return func(dst []byte, i int) []byte { return text(dst, base64.StdEncoding.EncodeToString(binary.Value(i))) }
	}
	if binary, ok := a.(binaryArray); ok && e.hasPictures(binary) {
		return e.pictures(binary)
	}
	// Such a column stores each value as JSON text. The row gets the value, as it would from JSONL.
	if jsonLeaf || extension == "arrow.json" {
		return scalar(a, e.bounded(appendJSONText))
	}
	return scalar(a, e.bounded(jsontext.AppendText))
}

func (e *encoders) bounded(text func([]byte, string) []byte) func([]byte, string) []byte {
	return func(dst []byte, s string) []byte {
		e.tooLong = e.tooLong || len(dst)+len(s) > maxRow
		if e.tooLong {
			return dst
		}
		return text(dst, s)
	}
}

// takeLeaf moves on by one column of a Parquet file, and reports whether that column is JSON.
func (e *encoders) takeLeaf() (isJSON bool) {
	if len(e.jsonLeaves) > 0 {
		isJSON, e.jsonLeaves = e.jsonLeaves[0], e.jsonLeaves[1:]
	}
	return isJSON
}

func (e *encoders) object(fields []arrow.Field, columns []arrow.Array) encoder {
	keys, values := make([][]byte, len(fields)), make([]encoder, len(fields))
	for k, f := range fields {
		keys[k] = jsontext.AppendKey(nil, f.Name)
		values[k] = e.of(f, columns[k])
	}
	return func(dst []byte, i int) []byte {
		dst = append(dst, '{')
		for k, value := range values {
			dst = append(value(append(dst, keys[k]...), i), ',')
		}
		return jsontext.Closed(dst, '}')
	}
}

func sequence(a array.ListLike, brackets string, item encoder) encoder {
	return func(dst []byte, i int) []byte {
		dst = append(dst, brackets[0])
		for k, end := a.ValueOffsets(i); k < end; k++ {
			dst = append(item(dst, int(k)), ',')
		}
		return jsontext.Closed(dst, brackets[1])
	}
}

// scalar returns the JSON encoder for an Arrow array of scalar values. NaN and bytes that are no text become null.
// Times become texts. Task ids depend on these forms.
func scalar(a arrow.Array, text func([]byte, string) []byte) encoder {
	switch a := a.(type) {
	case interface{ Value(int) string }:
		return func(dst []byte, i int) []byte { return text(dst, a.Value(i)) }
	case interface{ Value(int) []byte }:
		return func(dst []byte, i int) []byte {
			if b := a.Value(i); utf8.Valid(b) {
				return text(dst, string(b))
			}
			return append(dst, "null"...)
		}
	case *array.Int64:
		return func(dst []byte, i int) []byte { return strconv.AppendInt(dst, a.Value(i), 10) }
	case *array.Float64:
		return func(dst []byte, i int) []byte { return appendFloat(dst, a.Value(i), 64) }
	case *array.Float32:
		return func(dst []byte, i int) []byte { return appendFloat(dst, float64(a.Value(i)), 32) }
	case *array.Float16:
		return func(dst []byte, i int) []byte { return appendFloat(dst, float64(a.Value(i).Float32()), 32) }
	case *array.Decimal32, *array.Decimal64, *array.Decimal128, *array.Decimal256:
		return func(dst []byte, i int) []byte { return append(dst, a.ValueStr(i)...) }
	case *array.Timestamp:
		kind := a.DataType().(*arrow.TimestampType)
		zone, err := kind.GetZone()
		if err != nil {
			zone = time.UTC // with an unknown time zone, UTC gives the same moment
		}
		return func(dst []byte, i int) []byte {
			return a.Value(i).ToTime(kind.Unit).In(zone).AppendFormat(dst, `"2006-01-02 15:04:05.999999999Z0700"`)
		}
	}
	return func(dst []byte, i int) []byte {
		if b, err := json.Marshal(a.GetOneForMarshal(i)); err == nil {
			return append(dst, b...)
		}
		return text(dst, a.ValueStr(i))
	}
}

func appendJSONText(dst []byte, s string) []byte {
	if value, err := jsontext.Compact(s); err == nil {
		return append(dst, value...)
	}
	return jsontext.AppendText(dst, s)
}

// appendFloat writes a number that Python reads as a float: 2.0, and not 2.
func appendFloat(dst []byte, v float64, bits int) []byte {
	if math.IsInf(v, -1) {
		return append(dst, "-"+jsontext.Infinity...)
	}
	if math.IsInf(v, 1) {
		return append(dst, jsontext.Infinity...)
	}
	if math.IsNaN(v) {
		return append(dst, "null"...)
	}
	from := len(dst)
	dst = strconv.AppendFloat(dst, v, 'g', -1, bits)
	if !bytes.ContainsAny(dst[from:], ".e") {
		dst = append(dst, ".0"...)
	}
	return dst
}
