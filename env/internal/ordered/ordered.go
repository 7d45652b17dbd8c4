// Package ordered edits JSON objects that the model reads. It keeps the order of the keys and the
// text of the values, which a map and json.Marshal would change.
package ordered

import (
	"bytes"
	"encoding/json"
	"fmt"
)

// Edit returns a JSON object with each value replaced by the result of f. It drops the keys for which f returns nil.
// Anything that is no object is returned as it is.
func Edit(object json.RawMessage, f func(key string, value json.RawMessage) json.RawMessage) json.RawMessage {
	d := json.NewDecoder(bytes.NewReader(object))
	if t, err := d.Token(); err != nil || t != json.Delim('{') {
		return object
	}
	var members [][]byte
	for d.More() {
		from := d.InputOffset()
		t, err := d.Token()
		key, ok := t.(string)
		written := bytes.TrimLeft(object[from:d.InputOffset()], ", \t\r\n")
		var value json.RawMessage
		if err != nil || !ok || d.Decode(&value) != nil {
			return object
		}
		value = f(key, value)
		if value != nil {
			members = append(members, fmt.Appendf(nil, "%s:%s", written, value))
		}
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(",")))
}
