package dataset

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
)

// maxDepth is how deep a user's JSON may be nested inside a row. Python's json module gives up
// near 1,000 levels, and then a trainer could not read the row at all.
const maxDepth = 512

// shallow returns JSON unchanged, unless it is nested too deep. Then it returns the object {"too_deep": "…"}, with the
// JSON as a string.
func shallow(raw json.RawMessage) json.RawMessage {
	if !tooDeep(raw) {
		return raw
	}
	out, _ := marshal(map[string]string{"too_deep": string(raw)}) // a map of texts can always be written as JSON
	return out
}

// tooDeep reports whether JSON is nested deeper than maxDepth. It reads only up to the first mistake.
func tooDeep(raw json.RawMessage) bool {
	if bytes.Count(raw, []byte("["))+bytes.Count(raw, []byte("{")) <= maxDepth {
		return false
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(raw), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for d.StackDepth() <= maxDepth {
		if _, err := d.ReadToken(); err != nil {
			return false
		}
	}
	return true
}
