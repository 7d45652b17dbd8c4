package pyjson

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
)

// Format says how JSON text is written again. The zero Format is json.loads followed by
// json.dumps(ensure_ascii=False): keys stay in their order, and a repeated key has its last value.
type Format struct {
	Charset Charset
	// Compact leaves out the spaces, like separators=(",", ":").
	Compact bool
	// KeepValues leaves numbers and repeated keys as they are written, which Python does not do.
	KeepValues bool
	// MaxDepth is the most lists and objects around a value. 0 is no limit.
	MaxDepth int
}

// Append reads the next value of dec and appends it. It sets [json.Decoder.UseNumber].
func (f Format) Append(dst []byte, dec *json.Decoder) ([]byte, error) {
	dec.UseNumber()
	w := rewriter{Format: f, dec: dec, out: dst, itemSeparator: ItemSeparator, keySeparator: KeySeparator}
	if f.Compact {
		w.itemSeparator = ","
		w.keySeparator = ":"
	}
	if err := w.value(0); err != nil {
		return nil, err
	}
	return w.out, nil
}

// rewriter appends to out what it reads from dec.
type rewriter struct {
	Format
	dec                         *json.Decoder
	out                         []byte
	itemSeparator, keySeparator string
}

func (w *rewriter) write(text string) { w.out = append(w.out, text...) }

func (w *rewriter) value(depth int) error {
	if w.MaxDepth > 0 && depth > w.MaxDepth {
		return fmt.Errorf("nested deeper than %d", w.MaxDepth)
	}
	token, err := w.dec.Token()
	if err != nil {
		return err
	}
	switch t := token.(type) {
	case json.Delim:
		if t == '{' {
			return w.object(depth)
		}
		return w.list(depth)
	case string:
		w.out = AppendString(w.out, t, w.Charset)
	case json.Number:
		if w.KeepValues {
			w.write(string(t))
		} else {
			w.write(number(string(t)))
		}
	case bool:
		w.write(strconv.FormatBool(t))
	default:
		w.write("null")
	}
	return nil
}

// list writes a list whose opening bracket has been read.
func (w *rewriter) list(depth int) error {
	w.write("[")
	for n := 0; w.dec.More(); n++ {
		if n > 0 {
			w.write(w.itemSeparator)
		}
		if err := w.value(depth + 1); err != nil {
			return err
		}
	}
	return w.close("]")
}

// span is the place of a key with its value in the output.
type span struct{ start, end int }

// object writes an object whose opening bracket has been read.
func (w *rewriter) object(depth int) error {
	w.write("{")
	start := len(w.out)
	members := make([]span, 0, 8)
	indexOf := map[string]int{}
	n := 0
	for ; w.dec.More(); n++ {
		if n > 0 {
			w.write(w.itemSeparator)
		}
		key, at, err := w.member(depth)
		if err != nil {
			return err
		}
		if i, repeated := indexOf[key]; repeated && !w.KeepValues {
			// A dict keeps the first place of a key and its last value: {"a":1,"b":2,"a":3} is {"a": 3, "b": 2}.
			members[i] = at
			continue
		}
		indexOf[key] = len(members)
		members = append(members, at)
	}
	if len(members) < n {
		w.keepOnly(start, members)
	}
	return w.close("}")
}

// member writes a key with its value.
func (w *rewriter) member(depth int) (key string, at span, err error) {
	token, err := w.dec.Token()
	if err != nil {
		return "", span{}, err
	}
	key = token.(string) // the decoder refuses any other key
	start := len(w.out)
	w.out = AppendString(w.out, key, w.Charset)
	w.write(w.keySeparator)
	err = w.value(depth + 1)
	return key, span{start, len(w.out)}, err
}

// keepOnly replaces the output from start on by these members of it.
func (w *rewriter) keepOnly(start int, members []span) {
	written := slices.Clone(w.out[start:])
	w.out = w.out[:start]
	for i, m := range members {
		if i > 0 {
			w.write(w.itemSeparator)
		}
		w.out = append(w.out, written[m.start-start:m.end-start]...)
	}
}

// close reads and writes a closing bracket.
func (w *rewriter) close(bracket string) error {
	w.write(bracket)
	_, err := w.dec.Token()
	return err
}
