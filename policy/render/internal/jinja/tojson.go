package jinja

import (
	"slices"
	"strconv"
	"strings"

	"focus/internal/text/pyjson"
)

// jsonWriter implements Python's json.dumps for the values of a template. It walks them itself, because each text
// keeps its source and counts against the limits of the template.
type jsonWriter struct {
	st       *state
	b        *builder
	charset  pyjson.Charset
	sortKeys bool
	indented bool
	indenter pyjson.Indenter
	itemSep  *Str
	keySep   *Str
}

// toJSON implements Hugging Face's tojson filter: json.dumps with ensure_ascii off.
func toJSON(st *state, v Value, a []Value) Value {
	w := &jsonWriter{st: st, b: st.scratch()}
	if argBool(a, 0, false) {
		w.charset = pyjson.ASCII
	}
	w.sortKeys = argBool(a, 3, false)
	w.itemSep, w.keySep = text(pyjson.ItemSeparator), text(pyjson.KeySeparator)
	if in := arg(a, 1, None); in != None {
		w.indented, w.itemSep = true, text(pyjson.IndentedItemSeparator)
		s, ok := in.(*Str)
		if !ok {
			n, ok := index(in)
			if !ok {
				typeError("can't multiply sequence by non-int of type %s", quote(in.typeName()))
			}
			st.growText(max(n, 0))
			s = text(strings.Repeat(" ", max(n, 0)))
		}
		w.indenter.Unit = s.s
	}
	if sep := arg(a, 2, None); sep != None {
		parts := st.items(sep)
		if len(parts) != 2 {
			valueError("separators must be two strings")
		}
		var ok1, ok2 bool
		w.itemSep, ok1 = parts[0].(*Str)
		w.keySep, ok2 = parts[1].(*Str)
		if !ok1 || !ok2 {
			typeError("separators must be two strings")
		}
	}
	w.value(v)
	return st.built(w.b)
}

func (w *jsonWriter) value(v Value) {
	w.st.step()
	switch x := v.(type) {
	case *Str:
		w.str(x)
	case noneType:
		w.b.raw("null")
	case Bool:
		w.b.raw(jsonBool(x))
	case Int:
		w.b.raw(strconv.FormatInt(int64(x), 10))
	case *BigInt:
		w.b.raw(bigText(x))
	case Float:
		w.b.raw(pyjson.Float(float64(x)))
	case *List:
		w.list(x.items)
	case *Tuple:
		w.list(x.items)
	case *Dict:
		w.dict(x)
	default:
		typeError("Object of type %s is not JSON serializable", v.typeName())
	}
}

func jsonBool(b Bool) string {
	if b {
		return "true"
	}
	return "false"
}

func (w *jsonWriter) str(s *Str) {
	w.st.rewriting(len(s.s), 6)
	w.b.byte('"')
	if !pyjson.NeedsEscape(s.s, w.charset) {
		w.b.str(s)
	} else {
		w.b.rewrite(s, func(dst []byte, run string) []byte { return pyjson.AppendEscaped(dst, run, w.charset) })
	}
	w.b.byte('"')
}

func (w *jsonWriter) list(items []Value) {
	if len(items) == 0 {
		w.b.raw("[]")
		return
	}
	w.open("[")
	for i, x := range items {
		w.between(i)
		w.value(x)
	}
	w.close("]")
}

func (w *jsonWriter) dict(d *Dict) {
	if len(d.keys) == 0 {
		w.b.raw("{}")
		return
	}
	w.open("{")
	for i, at := range w.keyOrder(d) {
		w.between(i)
		w.key(d.keys[at])
		w.b.str(w.keySep)
		w.value(d.vals[at])
	}
	w.close("}")
}

func (w *jsonWriter) keyOrder(d *Dict) []int {
	order := make([]int, len(d.keys))
	for i := range order {
		order[i] = i
	}
	if w.sortKeys {
		slices.SortStableFunc(order, func(i, j int) int { return w.st.sortOrder(d.keys[i], d.keys[j]) })
	}
	return order
}

func (w *jsonWriter) key(k Value) {
	switch x := k.(type) {
	case *Str:
		w.str(x)
	case noneType:
		w.b.raw(`"null"`)
	case Bool:
		w.b.raw(`"` + jsonBool(x) + `"`)
	case Int, *BigInt:
		w.b.raw(`"` + w.st.str(k).s + `"`)
	case Float:
		w.b.raw(`"` + pyjson.Float(float64(x)) + `"`)
	default:
		typeError("keys must be str, int, float, bool or None, not %s", k.typeName())
	}
}

func (w *jsonWriter) open(mark string) {
	w.st.dive(1)
	w.b.raw(mark)
	if w.indented {
		w.b.raw(string(w.indenter.Open()))
	}
}

func (w *jsonWriter) between(i int) {
	if i == 0 {
		return
	}
	w.b.str(w.itemSep)
	if w.indented {
		w.b.raw(string(w.indenter.Next()))
	}
	w.st.checkSize(w.b)
}

func (w *jsonWriter) close(mark string) {
	if w.indented {
		w.b.raw(string(w.indenter.Close()))
	}
	w.b.raw(mark)
	w.st.rise(1)
}
