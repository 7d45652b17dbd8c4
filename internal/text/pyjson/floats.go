package pyjson

import (
	"encoding/json"
	"math"
)

// KeepFloats returns a copy of decoded maps and lists in which encoding/json writes a whole float as 1.0. It would
// write 1, which Python reads as an integer.
func KeepFloats(v any) any {
	switch v := v.(type) {
	case float64:
		if v == math.Trunc(v) && math.Abs(v) < firstWithExponent {
			return json.Number(FloatRepr(v))
		}
	case map[string]any:
		return KeepFloatsIn(v)
	case []any:
		list := make([]any, len(v))
		for i, item := range v {
			list[i] = KeepFloats(item)
		}
		return list
	}
	return v
}

// firstWithExponent is the smallest whole float that encoding/json writes with an exponent.
const firstWithExponent = 1e21

// KeepFloatsIn is [KeepFloats] for a map. nil stays nil.
func KeepFloatsIn(m map[string]any) map[string]any {
	if m == nil {
		return nil
	}
	out := make(map[string]any, len(m))
	for key, value := range m {
		out[key] = KeepFloats(value)
	}
	return out
}
