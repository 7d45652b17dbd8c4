package dataset

import "encoding/json"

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

func tooDeep(raw json.RawMessage) bool {
	depth, quoted := 0, false
	for i := 0; i < len(raw) && depth <= maxDepth; i++ {
		switch c := raw[i]; {
		case c == '\\':
			i++ // an escaped quote does not end a string
		case c == '"':
			quoted = !quoted
		case quoted: // brackets in a string are only text
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth > maxDepth
}
