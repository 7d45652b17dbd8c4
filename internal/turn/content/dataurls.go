package content

import (
	"bytes"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// DataURL is a picture that becomes a data URL in JSON. Its bytes are read only then.
type DataURL rollout.Picture

// MarshalJSON implements json.Marshaler.
func (u DataURL) MarshalJSON() ([]byte, error) {
	text, err := picture.AppendURL([]byte{'"'}, rollout.Picture(u))
	return append(text, '"'), err
}

// ReplaceDataURLs returns a JSON value with f's result in place of each text that is the data URL of a picture.
// f gets and returns JSON, with the quotes.
func ReplaceDataURLs(value []byte, f func(text []byte) []byte) []byte {
	const start = `"data:image`
	var out []byte
	for {
		at := bytes.Index(value, []byte(start))
		if at < 0 {
			break
		}
		end := at + len(start) + bytes.IndexByte(value[at+len(start):], '"') + 1
		text := value[at:end]
		// An escaped quote is within a longer text, such as HTML.
		escaped := at > 0 && value[at-1] == '\\' || bytes.HasSuffix(text, []byte(`\"`))
		if !escaped && bytes.Contains(text[:min(len(text), 64)], []byte(";base64,")) {
			text = f(text)
		} else {
			end = at + len(start)
			text = value[at:end]
		}
		out = append(append(out, value[:at]...), text...)
		value = value[end:]
	}
	if out == nil {
		return value
	}
	return append(out, value...)
}
