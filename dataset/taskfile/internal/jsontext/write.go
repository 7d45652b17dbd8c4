package jsontext

import (
	"math"
	"strconv"
	"strings"

	"focus/internal/text/pyjson"
)

// Closed ends a list or an object. It replaces the comma after the last item.
func Closed(dst []byte, end byte) []byte {
	if last := len(dst) - 1; dst[last] == ',' {
		dst[last] = end
		return dst
	}
	return append(dst, end)
}

// AppendNumber writes 1, 1.0 and 1e0 as 1, because columns have one type for all rows: beside
// a 1.5, a 1 becomes 1.0.
func AppendNumber(dst []byte, text string) []byte {
	if !strings.ContainsAny(text, ".eE") {
		if text == "-0" {
			text = "0"
		}
		return append(dst, text...)
	}
	f, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil:
		return append(dst, text...) // larger than a float64
	case f == 0:
		return append(dst, '0') // also for -0.0
	case math.Abs(f) >= 1e-6 && math.Abs(f) < 1e21:
		return strconv.AppendFloat(dst, f, 'f', -1, 64)
	}
	return strconv.AppendFloat(dst, f, 'e', -1, 64)
}

// AppendText writes a JSON text that escapes only what must be escaped. Bytes that are not
// UTF-8 stay, so that [Compact] finds them.
func AppendText(dst []byte, s string) []byte { return pyjson.AppendString(dst, s, pyjson.Unicode) }

// AppendKey writes the name of a member of an object, and the colon.
func AppendKey(dst []byte, name string) []byte { return append(AppendText(dst, name), ':') }
