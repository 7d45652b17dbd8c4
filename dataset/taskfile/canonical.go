package taskfile

import (
	"cmp"
	"slices"
	"strings"

	"focus/dataset/taskfile/internal/jsontext"
	"focus/dataset/taskfile/internal/rowfile"

	"github.com/tidwall/gjson"
)

// member is one key of an object and its value.
type member struct {
	name  string
	value gjson.Result
}

// members returns the keys of an object whose value is not null. Data sets with columns store
// a key that only some objects have as null in all others, so null means that the key is
// missing.
func members(object gjson.Result) []member { return (&writer{}).appendMembers(nil, object) }

func (w *writer) appendMembers(dst []member, object gjson.Result) []member {
	object.ForEach(func(k, v gjson.Result) bool {
		if v.Type != gjson.Null || w.literal && (k.Str == "default" || k.Str == "const") {
			dst = append(dst, member{k.Str, v})
		}
		return true
	})
	return dst
}

// sortMembers sorts members by name. Of two with the same name the last one counts, as in
// Python.
func sortMembers(m []member) []member {
	slices.SortStableFunc(m, func(a, b member) int { return cmp.Compare(a.name, b.name) })
	out := m[:0]
	for i, one := range m {
		if i+1 == len(m) || m[i+1].name != one.name {
			out = append(out, one)
		}
	}
	return out
}

// writer writes values without null members, and with one form for each number and text. Equal
// values then have equal bytes, whatever the format of their file.
type writer struct {
	// sorted says that the keys of objects are sorted. Otherwise they keep their order.
	sorted bool
	// literal keeps the form of numbers, and the nulls that have a meaning in a JSON schema.
	literal bool
	// stack has the members of the objects that are being written.
	stack []member
}

// forModel returns a tool's schema or arguments with the keys in the order of the file. JSON also
// keeps 1.0 and "default": null. In Parquet and Arrow these cannot be told from what other rows caused.
func (r *row) forModel(v gjson.Result) []byte {
	if r.verbatim {
		return []byte(v.Raw)
	}
	padded := r.kind == rowfile.Columnar && strings.Contains(r.text, v.Raw) // and not JSON in a text
	return (&writer{literal: !padded}).value(nil, v)
}

func (w *writer) value(dst []byte, v gjson.Result) []byte {
	switch {
	case v.IsObject():
		return w.object(dst, v)
	case v.IsArray():
		dst = append(dst, '[')
		v.ForEach(func(_, item gjson.Result) bool {
			dst = append(w.value(dst, item), ',')
			return true
		})
		return jsontext.Closed(dst, ']')
	case v.Type == gjson.Number && !w.literal:
		return jsontext.AppendNumber(dst, v.Raw)
	case v.Type == gjson.String && (strings.Contains(v.Raw, `\u`) || strings.Contains(v.Raw, `\/`)):
		return jsontext.AppendText(dst, v.Str)
	}
	return append(dst, v.Raw...)
}

func (w *writer) object(dst []byte, v gjson.Result) []byte {
	from := len(w.stack)
	w.stack = w.appendMembers(w.stack, v)
	if w.sorted {
		w.stack = w.stack[:from+len(sortMembers(w.stack[from:]))]
	}
	dst = append(dst, '{')
	for i := from; i < len(w.stack); i++ {
		dst = append(w.member(dst, w.stack[i]), ',')
	}
	w.stack = w.stack[:from]
	return jsontext.Closed(dst, '}')
}

func (w *writer) member(dst []byte, m member) []byte {
	return w.value(append(jsontext.AppendText(dst, m.name), ':'), m.value)
}
