package taskfile

import (
	"bytes"
	"encoding/json"

	"focus/dataset/taskfile/internal/jsontext"
)

// object returns a JSON object with these members, or nil if there are none.
func object(members []member, write func([]byte, member) []byte) json.RawMessage {
	if len(members) == 0 {
		return nil
	}
	out := []byte{'{'}
	for _, m := range members {
		out = append(write(out, m), ',')
	}
	return jsontext.Closed(out, '}')
}

func asWritten(dst []byte, m member) []byte {
	return append(jsontext.AppendKey(dst, m.name), m.value.Raw...)
}

// ifOther returns the original JSON of a value if it differs from the normalised JSON, and else nil.
func ifOther(original, normalised []byte) json.RawMessage {
	if bytes.Equal(original, normalised) {
		return nil
	}
	return original
}

// withNulls returns a copy of a row with null for each column that only other rows have. A reward that
// asks for a column by its name then finds it in every row.
func withNulls(row []byte, has []member, columns []string) []byte {
	present := map[string]bool{}
	for _, m := range has {
		present[m.name] = true
	}
	row = bytes.Clone(row[:len(row)-1])
	for _, name := range columns {
		if !present[name] {
			row = append(jsontext.AppendKey(append(row, ','), name), "null"...)
		}
	}
	return append(row, '}')
}
