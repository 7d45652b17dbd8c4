package dataset

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func namesOf(fields []arrow.Field) []string {
	var names []string
	for _, f := range fields {
		names = append(names, f.Name)
	}
	slices.Sort(names)
	return names
}

func TestEachColumnHasAnEncoderAndADecoder(t *testing.T) {
	require.Equal(t, namesOf(sampleColumns), slices.Sorted(maps.Keys(sampleEncoders)), "sampleColumns and sampleEncoders")
	require.Equal(t, namesOf(sampleColumns), slices.Sorted(maps.Keys(sampleDecoders)), "sampleColumns and sampleDecoders")
	require.Equal(t, namesOf(nodeColumns), slices.Sorted(maps.Keys(nodeEncoders)), "nodeColumns and nodeEncoders")
	require.Equal(t, namesOf(nodeColumns), slices.Sorted(maps.Keys(nodeDecoders)), "nodeColumns and nodeDecoders")
	require.Panics(t, func() { bind([]arrow.Field{{Name: "unknown"}}, nodeEncoders) })
}

// recordOf returns a batch with one row.
func recordOf[R any](t *testing.T, fields []arrow.Field, encoders map[string]encoder[R], row R) arrow.Record {
	b := array.NewRecordBuilder(memoryOf(t), arrow.NewSchema(fields, nil))
	defer b.Release()
	encodeRow(b.Field, bind(fields, encoders), row)
	rec := b.NewRecord()
	t.Cleanup(rec.Release)
	return rec
}

func sampleRecord(t *testing.T, fields []arrow.Field, s *Sample) arrow.Record {
	info, err := marshal(s.Info)
	require.NoError(t, err)
	return recordOf(t, fields, sampleEncoders, &sampleRow{s, infoJSON{rest: info}})
}

// otherValues has a value for each type of field for which setOther cannot make one up. They fit a row of 10 tokens.
var otherValues = []any{
	json.RawMessage(`[]`), Info{Branch: "b"}, time.Second, time.UnixMicro(7).UTC(),
	&Sampling{Temperature: 0.25, TopP: 0.5, TopK: 3, MinP: 0.75},
	[]Span{{Start: 1, Node: 2, Kind: "k", Tag: "t", Version: "v", ContextVersion: 3}},
	[]PictureSpan{{SHA256: strings.Repeat("a", 64), Start: 1, Length: 2, Width: 3, Height: 4}},
	rollout.Arrays{rollout.FloatArray(rollout.ArrayTeacherLogprobs, 0, make([]float32, 10)), rollout.IntArray("own", 0, ids(1, 10))},
}

// setOther gives v a value that it does not have in the rows of these tests.
func setOther(v reflect.Value) {
	if i := slices.IndexFunc(otherValues, func(o any) bool { return reflect.TypeOf(o) == v.Type() }); i >= 0 {
		v.Set(reflect.ValueOf(otherValues[i]))
		return
	}
	switch {
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		setOther(v.Elem())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setOther(v.Index(0))
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString("other")
	case v.CanFloat():
		v.SetFloat(0.125)
	default:
		v.SetInt(99)
	}
}

// eachField calls visit for each exported field of a row, with a copy in which only that field has another value.
// The JSON key of the field says which columns hold it, without a look at the encoders.
func eachField[R any](t *testing.T, row *R, visit func(t *testing.T, columns []string, changed *R)) {
	columnsOf := map[string][]string{
		"spans":       {"span_start", "span_node", "span_kind", "span_tag", "span_version", "span_context_version"},
		"law":         {"temperature", "top_p", "top_k", "min_p"},
		"arrays":      {"teacher_logprobs", "arrays"},
		"generate_ns": {"generate_us"},
		"apply_ns":    {"apply_us"},
	}
	for field := range reflect.TypeFor[R]().Fields() {
		if !field.IsExported() {
			continue
		}
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		columns, ok := columnsOf[key]
		if !ok {
			columns = []string{key}
		}
		changed := *row
		setOther(reflect.ValueOf(&changed).Elem().FieldByIndex(field.Index))
		t.Run(field.Name, func(t *testing.T) { visit(t, columns, &changed) })
	}
}

// differing returns the names of the columns in which two batches differ.
func differing(a, b arrow.Record) []string {
	var names []string
	for i, column := range a.Columns() {
		if !array.Equal(column, b.Column(i)) {
			names = append(names, a.ColumnName(i))
		}
	}
	return names
}

func digestOf(t *testing.T, s *Sample, n *Node) string {
	d := digest{format: FormatVersion}
	defer d.rows.Close()
	d.addNode(n)
	require.NoError(t, d.addSample(s))
	sum, err := d.hex()
	require.NoError(t, err)
	return sum
}

func TestEachFieldHasItsOwnColumnsInAnyOrder(t *testing.T) {
	sample := &Sample{Branch: []int32{0}, TokenIDs: ids(1, 10), SampledMask: []int8{0}, LossMask: []int8{0}, Logprobs: []float32{}, Spans: []Span{}}
	node := &Node{IDs: ids(1, 10)}
	reversed := func(fields []arrow.Field) []arrow.Field {
		fields = slices.Clone(fields)
		slices.Reverse(fields)
		return fields
	}
	checkDigest := func(t *testing.T, column string, s *Sample, n *Node) {
		covered := !slices.Contains([]string{"attempt", "server", "started", "generate_us", "apply_us"}, column)
		require.Equal(t, covered, digestOf(t, s, n) != digestOf(t, sample, node), "whether digest.go covers the column %s", column)
	}
	eachField(t, sample, func(t *testing.T, columns []string, changed *Sample) {
		for _, fields := range [][]arrow.Field{sampleColumns, reversed(sampleColumns)} {
			rec := sampleRecord(t, fields, changed)
			require.ElementsMatch(t, columns, differing(sampleRecord(t, fields, sample), rec), "the columns that the field changes")
			got, err := new(Run).storedSamples(&scan{rec: rec})(0)
			require.NoError(t, err)
			got.infoText = ""
			require.Equal(t, changed, got)
		}
		checkDigest(t, columns[0], changed, node)
	})
	eachField(t, node, func(t *testing.T, columns []string, changed *Node) {
		for _, fields := range [][]arrow.Field{nodeColumns, reversed(nodeColumns)} {
			rec := recordOf(t, fields, nodeEncoders, changed)
			require.ElementsMatch(t, columns, differing(recordOf(t, fields, nodeEncoders, node), rec), "the columns that the field changes")
			got, err := readNodes(rec)(0)
			require.NoError(t, err)
			require.Equal(t, changed, got)
		}
		checkDigest(t, columns[0], sample, changed)
	})
}
