package rowfile

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
)

// noteTypes names each column whose type is not on the list in docs/reference/tasks.md. Its values keep the form
// that the Arrow library gives them, because the ids of stored tasks depend on that.
func noteTypes(fields []arrow.Field, note func(string)) {
	for _, f := range fields {
		if name := unlistedType(f); name != "" {
			note(fmt.Sprintf("the column %s has the type %s, which JSON lacks, so your code gets other values than pyarrow gives; "+
				"look at them with `focus tasks --jsonl`, or store texts, numbers or lists", f.Name, name))
		}
	}
}

// unlistedType returns the first type in a field that is not on the list, or "".
func unlistedType(f arrow.Field) string {
	extension, _ := f.Metadata.GetValue(ipc.ExtensionTypeKeyName)
	kind := f.Type
	if t, ok := kind.(arrow.ExtensionType); ok {
		extension, kind = t.ExtensionName(), t.StorageType()
	}
	switch extension {
	case "arrow.uuid", "arrow.bool8", "arrow.fixed_shape_tensor", "pandas.period", "pandas.interval":
		return extension
	}
	switch t := kind.(type) {
	case *arrow.DictionaryType:
		return unlistedType(arrow.Field{Type: t.ValueType})
	case arrow.UnionType:
		return t.Name()
	case arrow.NestedType:
		for _, inner := range t.Fields() {
			if name := unlistedType(inner); name != "" {
				return name
			}
		}
		return ""
	}
	if isListed(kind.ID()) {
		return ""
	}
	return kind.Name()
}

func isListed(id arrow.Type) bool {
	switch id {
	case arrow.NULL, arrow.BOOL, arrow.STRING_VIEW, arrow.BINARY_VIEW, arrow.DATE32, arrow.DATE64, arrow.TIME32, arrow.TIME64, arrow.TIMESTAMP:
		return true
	default:
		return arrow.IsInteger(id) || arrow.IsFloating(id) || arrow.IsDecimal(id) || arrow.IsBaseBinary(id) || id == arrow.FIXED_SIZE_BINARY
	}
}
