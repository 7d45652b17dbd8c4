package dataset

import (
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/array"
	"github.com/stretchr/testify/require"
)

// The files of another writer may have the right columns and still break rules
// that Arrow's types cannot express.
func TestForeignRowsAreRefused(t *testing.T) {
	rows := build(t, simple("a"))
	schema := metadata().schema(tableSamples, FormatVersion)
	column := func(b *array.RecordBuilder, name string) array.Builder { return b.Field(schema.FieldIndices(name)[0]) }
	for name, c := range map[string]struct {
		after func(b *array.RecordBuilder)
		err   error
		says  string
	}{
		"null in a column": {func(b *array.RecordBuilder) { replaceLast(column(b, "group_id"), array.Builder.AppendNull) }, ErrLength, "column group_id is null"},
		"null in a list": {func(b *array.RecordBuilder) {
			column(b, "token_ids").(*array.ListBuilder).ValueBuilder().AppendNull()
		}, ErrLength, "column token_ids has a null in a list"},
		"flag of 2": {func(b *array.RecordBuilder) {
			replaceLast(column(b, "valid"), func(f array.Builder) { f.(*array.Int8Builder).Append(2) })
		}, ErrMask, "column valid is 2"},
		"only some sampling parameters": {func(b *array.RecordBuilder) { replaceLast(column(b, "top_p"), array.Builder.AppendNull) }, ErrIdentity, "must all be null or all be set"},
		"spans of two lengths": {func(b *array.RecordBuilder) {
			column(b, "span_node").(*array.ListBuilder).ValueBuilder().(*array.Int32Builder).Append(1)
		}, ErrSpan, "different lengths"},
		"info is not JSON": {func(b *array.RecordBuilder) {
			replaceLast(column(b, "info"), func(f array.Builder) { f.(*array.StringBuilder).Append("{") })
		}, ErrText, "info"},
	} {
		t.Run(name, func(t *testing.T) {
			b := array.NewRecordBuilder(memoryOf(t), schema)
			defer b.Release()
			info, err := marshal(rows.Samples[0].Info)
			require.NoError(t, err)
			encodeRow(b.Field, bind(schema.Fields(), sampleEncoders), &sampleRow{rows.Samples[0], infoJSON{rest: info}})
			c.after(b)
			rec := b.NewRecord()
			defer rec.Release()
			_, err = new(Run).readSamples(rec)(0)
			require.ErrorIs(t, err, c.err)
			require.ErrorContains(t, err, c.says)
		})
	}
}

// replaceLast replaces the last value of a column.
func replaceLast(b array.Builder, put func(array.Builder)) {
	b.NewArray().Release()
	put(b)
}

func TestSchemaIsTheContract(t *testing.T) {
	want := map[string]arrow.DataType{
		"token_ids": arrow.ListOf(arrow.PrimitiveTypes.Int32), "loss_mask": arrow.ListOf(arrow.PrimitiveTypes.Int8),
		"logprobs": arrow.ListOf(arrow.PrimitiveTypes.Float32), "advantages": arrow.ListOf(arrow.PrimitiveTypes.Float32),
		"reward": arrow.PrimitiveTypes.Float64, "info": arrow.BinaryTypes.String, "attempt": arrow.PrimitiveTypes.Int32,
		"valid": arrow.PrimitiveTypes.Int8, "span_kind": arrow.ListOf(arrow.BinaryTypes.String),
	}
	schema := metadata().schema(tableSamples, FormatVersion)
	for name, typ := range want {
		require.True(t, arrow.TypeEqual(typ, schema.Field(schema.FieldIndices(name)[0]).Type), name)
	}
	for _, s := range []table{tableSamples, tableNodes} {
		md, err := readMetadata(metadata().schema(s, FormatVersion), s)
		require.NoError(t, err)
		require.Equal(t, metadata(), md)
	}
	_, err := readMetadata(metadata().schema(tableNodes, FormatVersion), tableSamples)
	require.ErrorContains(t, err, `file holds "nodes"`)
	_, err = readMetadata(arrow.NewSchema(sampleColumns, nil), tableSamples)
	require.ErrorContains(t, err, "format version")
	md := metadata().schema(tableSamples, FormatVersion).Metadata()
	_, err = readMetadata(arrow.NewSchema(sampleColumns[1:], &md), tableSamples)
	require.ErrorContains(t, err, "columns are not those")
}
