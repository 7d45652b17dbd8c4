package pyjson

import (
	"math"
	"strconv"
	"strings"
)

// FloatRepr returns Python's repr of a float. It has the fewest digits that identify the value, and an
// exponent only below 1e-4 and from 1e16 on.
func FloatRepr(f float64) string {
	switch {
	case math.IsNaN(f):
		return "nan"
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	}
	if a := math.Abs(f); a != 0 && (a < 1e-4 || a >= 1e16) {
		return strconv.FormatFloat(f, 'e', -1, 64)
	}
	s := strconv.FormatFloat(f, 'f', -1, 64)
	if !strings.Contains(s, ".") {
		s += ".0"
	}
	return s
}

// Float returns json.dumps of a float.
func Float(f float64) string {
	switch {
	case math.IsNaN(f):
		return "NaN"
	case math.IsInf(f, 1):
		return "Infinity"
	case math.IsInf(f, -1):
		return "-Infinity"
	}
	return FloatRepr(f)
}

// number returns what json.loads and json.dumps make of a valid JSON number.
func number(text string) string {
	if strings.ContainsAny(text, ".eE") {
		f, _ := strconv.ParseFloat(text, 64) // 1e999 gives an error and infinity, which Python gives too
		return Float(f)
	}
	if text == "-0" {
		return "0" // an int has no negative zero
	}
	return text // an int has any size
}
