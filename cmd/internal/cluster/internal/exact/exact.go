// Package exact copies Go values between two processes of the same build.
//
// A value arrives as it was: nil stays different from empty, a pointer to 0 from no pointer, and
// texts keep bytes that are not UTF-8. JSON and gob each lose some of this, which would change a digest.
// Large lists of bytes that share their memory travel once, and share it afterwards.
// Unexported fields and the bytes of pictures are left out; other interfaces are an error.
//
// Rows could travel as Arrow. But a group is a small record batch with two schemas and a column of JSON, and
// reading those takes the owner more than a fifth of its rate when replies are short.
package exact

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"time"

	"focus/rollout"
)

// Source has the bytes of one value. Len returns how many are left.
type Source interface {
	io.Reader
	io.ByteReader
	Len() int
}

var errLength = errors.New("the message does not have the length that it states")

// Write writes a value in many small pieces.
func Write(to io.Writer, value any) error {
	w := walk{to: to}
	w.value(reflect.ValueOf(value))
	return w.err
}

// Read fills the zero value to which into points.
func Read(from Source, into any) error {
	w := walk{from: from}
	w.value(reflect.ValueOf(into).Elem())
	if w.err == nil && from.Len() != 0 {
		return errLength
	}
	return w.err
}

// walk visits the parts of a value. It reads them if from is set, and otherwise writes them. So both
// directions have the same format. After its first error it neither reads nor writes.
type walk struct {
	to     io.Writer
	from   Source
	buffer [binary.MaxVarintLen64]byte
	err    error
	// large has the large lists of bytes so far.
	large [][]byte
}

// largeBytes is the length from which a list of bytes may be a repetition, such as a task's document in each row.
const largeBytes = 4 << 10

// recent is how many large lists a repetition may lie back. A row has fewer than these.
const recent = 16

// byteList writes or reads a list of bytes that is not nil.
func (w *walk) byteList(v reflect.Value) {
	n := int64(v.Len())
	// A negative length says how far back the same list was sent.
	for back := 1; n >= largeBytes && back <= min(recent, len(w.large)); back++ {
		if earlier := w.large[len(w.large)-back]; len(earlier) == v.Len() && &earlier[0] == &v.Bytes()[0] {
			n = int64(-back)
		}
	}
	w.number(n, func(read int64) {
		n = read
		switch {
		case n > int64(w.from.Len()) || n < -int64(len(w.large)):
			w.err = errLength
		case n < 0:
			v.SetBytes(w.large[len(w.large)+int(n)])
		default:
			v.SetBytes(make([]byte, n))
		}
	})
	if n >= 0 {
		w.bytes(v.Bytes())
	}
	if v.Len() >= largeBytes {
		w.large = append(w.large, v.Bytes())
	}
}

// bytes writes b, or fills it.
func (w *walk) bytes(b []byte) {
	switch {
	case w.err != nil:
	case w.from == nil:
		_, w.err = w.to.Write(b)
	default:
		_, w.err = io.ReadFull(w.from, b)
	}
}

// number writes n, or reads a number and gives it to set.
func (w *walk) number(n int64, set func(int64)) {
	if w.from == nil {
		w.bytes(binary.AppendVarint(w.buffer[:0], n))
	} else if w.err == nil {
		n, w.err = binary.ReadVarint(w.from)
		set(n)
	}
}

// flag writes a flag or reads one, and returns it.
func (w *walk) flag(set bool) bool {
	var n int64
	if set {
		n = 1
	}
	w.number(n, func(read int64) { set = read != 0 })
	return set
}

// length is number for a count of items, each of which takes at least one byte.
func (w *walk) length(n int, set func(int)) {
	w.number(int64(n), func(read int64) {
		if read < 0 || read > int64(w.from.Len()) {
			read, w.err = 0, errLength
		}
		set(int(read))
	})
}

func (w *walk) value(v reflect.Value) {
	switch k := v.Kind(); {
	case v.CanInt():
		w.number(v.Int(), v.SetInt)
	case v.CanUint():
		w.number(int64(v.Uint()), func(n int64) { v.SetUint(uint64(n)) })
	case v.CanFloat():
		w.number(int64(math.Float64bits(v.Float())), func(n int64) { v.SetFloat(math.Float64frombits(uint64(n))) })
	case k == reflect.Bool:
		set := w.flag(v.Bool())
		if w.from != nil {
			v.SetBool(set)
		}
	case k == reflect.String:
		b := []byte(v.String())
		w.length(len(b), func(n int) { b = make([]byte, n) })
		w.bytes(b)
		if w.from != nil {
			v.SetString(string(b))
		}
	case v.Type() == reflect.TypeFor[time.Time]():
		if t := v.Interface().(time.Time); w.flag(!t.IsZero()) {
			w.number(t.UnixNano(), func(n int64) { v.Set(reflect.ValueOf(time.Unix(0, n))) })
		}
	case v.Type() == reflect.TypeFor[rollout.PictureFile]():
		// The receiver finds the bytes by the hash of the picture.
	case k == reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanInterface() {
				w.value(f)
			}
		}
	case k == reflect.Array:
		w.items(v)
	case k != reflect.Pointer && k != reflect.Slice && k != reflect.Map:
		w.err = fmt.Errorf("a %s cannot be sent", v.Type())
	case !w.flag(!v.IsNil()):
		// The value is nil. The call has written or read the flag that says so.
	case k == reflect.Pointer:
		if w.from != nil {
			v.Set(reflect.New(v.Type().Elem()))
		}
		w.value(v.Elem())
	case k == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		w.byteList(v)
	case k == reflect.Slice:
		w.length(v.Len(), func(n int) { v.Set(reflect.MakeSlice(v.Type(), n, n)) })
		w.items(v)
	default:
		w.pairs(v)
	}
}

// items takes a list of numbers with the same size on every machine, in one piece.
func (w *walk) items(v reflect.Value) {
	k := v.Type().Elem().Kind()
	list := v.Kind() == reflect.Slice
	switch plain := list && (k == reflect.Int8 || k == reflect.Int32 || k == reflect.Float32); {
	case w.err != nil:
	case plain && w.from == nil:
		w.err = binary.Write(w.to, binary.LittleEndian, v.Interface())
	case plain:
		w.err = binary.Read(w.from, binary.LittleEndian, v.Interface())
	default:
		for i := range v.Len() {
			w.value(v.Index(i))
		}
	}
}

func (w *walk) pairs(v reflect.Value) {
	w.length(v.Len(), func(n int) {
		v.Set(reflect.MakeMap(v.Type()))
		for range n {
			key, item := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			w.value(key)
			w.value(item)
			v.SetMapIndex(key, item)
		}
	})
	if w.from == nil {
		for key, item := range v.Seq2() {
			w.value(key)
			w.value(item)
		}
	}
}
