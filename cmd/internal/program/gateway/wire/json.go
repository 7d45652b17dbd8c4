package wire

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// object is a JSON object whose keys keep their order: key, value, key, value.
type object []any

// appendJSON writes a value on one line.
func appendJSON(b []byte, value any) []byte {
	switch v := value.(type) {
	case nil:
		return append(b, "null"...)
	case bool:
		return strconv.AppendBool(b, v)
	case int:
		return strconv.AppendInt(b, int64(v), 10)
	case float32:
		return strconv.AppendFloat(b, float64(v), 'g', -1, 64)
	case string:
		return appendString(b, v)
	case json.RawMessage:
		// In valid JSON, a line can only end between two values.
		return append(b, strings.NewReplacer("\n", " ", "\r", " ").Replace(string(v))...)
	case []object:
		return appendList(b, v)
	case []any:
		return appendList(b, v)
	case object:
		b = append(b, '{')
		for i := 0; i < len(v); i += 2 {
			if i > 0 {
				b = append(b, ',')
			}
			b = appendJSON(b, v[i])
			b = append(b, ':')
			b = appendJSON(b, v[i+1])
		}
		return append(b, '}')
	}
	panic(fmt.Sprintf("wire: no JSON for %T", value))
}

func appendList[T any](b []byte, list []T) []byte {
	b = append(b, '[')
	for i, element := range list {
		if i > 0 {
			b = append(b, ',')
		}
		b = appendJSON(b, element)
	}
	return append(b, ']')
}

// appendString appends a JSON string. It also escapes U+0085, U+2028 and U+2029, at which Python's splitlines would end
// the line of an event. Clients that read a stream with iter_lines of httpx 0.29.0 split lines in that way
// (httpx/_decoders.py, LineDecoder).
func appendString(b []byte, s string) []byte {
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r == '\n':
			b = append(b, '\\', 'n')
		case r < ' ' || r == 0x85 || r == 0x2028 || r == 0x2029:
			b = fmt.Appendf(b, `\u%04x`, r)
		default:
			b = append(b, string(r)...)
		}
	}
	return append(b, '"')
}

func writeJSON(w http.ResponseWriter, status int, body object) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(appendJSON(nil, body)) // a client that left needs no answer
}

// orNull returns a text as a JSON value, which is null if the text is empty.
func orNull(s string) any {
	if s == "" {
		return nil
	}
	return s
}
