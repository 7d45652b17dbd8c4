package jsontext

import (
	"encoding/binary"
	"math"
	"strconv"
	"strings"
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

const hexDigits = "0123456789abcdef"

// AppendText writes a JSON text that escapes only what must be escaped. Bytes that are not
// UTF-8 stay, so that [Compact] finds them.
func AppendText(dst []byte, s string) []byte {
	dst = append(dst, '"')
	from := 0
	for i := 0; i < len(s); i++ {
		for i+8 < len(s) && needNoEscape(s[i:i+8]) {
			i += 8
		}
		c := s[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		dst = append(dst, s[from:i]...)
		from = i + 1
		if short := strings.IndexByte("\"\\\n\r\t\b\f", c); short >= 0 {
			dst = append(dst, '\\', `"\nrtbf`[short])
			continue
		}
		dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
	}
	return append(append(dst, s[from:]...), '"')
}

// needNoEscape reports whether eight bytes have no quote, backslash or control character. It
// tests them as one number: a subtraction sets the top bit of a byte that was too small.
func needNoEscape(s string) bool {
	const each = 0x0101010101010101
	x := binary.LittleEndian.Uint64([]byte(s))
	return ((x-each*' ')|((x^each*'"')-each)|((x^each*'\\')-each))&^x&(each*0x80) == 0
}

// AppendKey writes the name of a member of an object, and the colon.
func AppendKey(dst []byte, name string) []byte { return append(AppendText(dst, name), ':') }
