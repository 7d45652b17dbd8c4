// Package pyjson writes JSON with the bytes of Python's json.dumps. Chat templates and data sets were
// made with that function, and a model gets other tokens if one space or escape differs.
//
// The rules come from CPython 3.11, Lib/json/encoder.py:
//
//  1. A string escapes the quote, the backslash and control characters. With [ASCII] it also escapes all
//     from U+007F on. Unlike in encoding/json, <, >, & and U+2028 stay as they are.
//  2. A float is written like repr: 1000.0, 1e-05, 1e+16. Floats that are not finite are NaN and Infinity.
//  3. A space follows each comma and colon. With indentation, a line break takes the place of the space
//     after a comma, and an empty list or object stays on one line.
//
// A caller with JSON text uses a [Format]:
//
//	dec := json.NewDecoder(strings.NewReader(`{"b":1e3,"a":"é"}`))
//	out, err := pyjson.Format{}.Append(nil, dec) // {"b": 1000.0, "a": "é"}
//
// [ReadFile] is for the other direction: it reads a file in which Python has written NaN or Infinity.
//
// The package has no values of its own. A caller that has some, such as the template engine, walks them
// itself and takes the pieces from here.
package pyjson
