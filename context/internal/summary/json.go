package summary

import (
	"bytes"
	"encoding/json"

	"focus/internal/text/pyjson"
)

// compactJSON returns raw without spaces between its values. Numbers and the order of
// keys stay as written. Text that is not JSON is returned unchanged.
func compactJSON(raw json.RawMessage, charset pyjson.Charset) string {
	if len(raw) == 0 {
		return "null"
	}
	format := pyjson.Format{Charset: charset, Compact: true, KeepValues: true}
	out, err := format.Append(make([]byte, 0, len(raw)), json.NewDecoder(bytes.NewReader(raw)))
	if err != nil {
		return string(raw)
	}
	return string(out)
}
