// Package exact copies Go values between two processes of the same build.
//
// A value arrives as it was: nil stays different from empty, a pointer to 0 from no pointer, and
// texts keep bytes that are not UTF-8. JSON and gob each lose some of this, which would change a digest.
// Lists of numbers are copied as memory. Unexported fields are left out; interfaces are an error.
package exact

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"reflect"
	"time"
	"unsafe"
)

var timeType = reflect.TypeFor[time.Time]()

// plain reports whether the items of a list are numbers with the same size on every machine.
func plain(list reflect.Type) bool {
	k := list.Elem().Kind()
	return k == reflect.Uint8 || k == reflect.Int8 || k == reflect.Int32 || k == reflect.Float32
}

func memoryOf(list reflect.Value) []byte {
	return unsafe.Slice((*byte)(list.UnsafePointer()), list.Len()*int(list.Type().Elem().Size()))
}

// Write writes a value in many small pieces.
func Write(to io.Writer, value any) error {
	w := writer{to: to}
	w.value(reflect.ValueOf(value))
	return w.err
}

type writer struct {
	to   io.Writer
	room [binary.MaxVarintLen64]byte
	err  error
}

func (w *writer) bytes(b []byte) {
	if w.err == nil {
		_, w.err = w.to.Write(b)
	}
}

func (w *writer) number(n int64) { w.bytes(binary.AppendVarint(w.room[:0], n)) }

func (w *writer) flag(set bool) bool {
	if set {
		w.number(1)
	} else {
		w.number(0)
	}
	return set
}

func (w *writer) value(v reflect.Value) {
	switch k := v.Kind(); {
	case v.CanInt():
		w.number(v.Int())
	case v.CanUint():
		w.number(int64(v.Uint()))
	case v.CanFloat():
		w.number(int64(math.Float64bits(v.Float())))
	case k == reflect.Bool:
		w.flag(v.Bool())
	case k == reflect.String:
		w.number(int64(v.Len()))
		w.bytes([]byte(v.String()))
	case v.Type() == timeType:
		if t := v.Interface().(time.Time); w.flag(!t.IsZero()) {
			w.number(t.UnixNano())
		}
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
	case k == reflect.Pointer:
		w.value(v.Elem())
	default:
		w.number(int64(v.Len()))
		w.items(v)
	}
}

func (w *writer) items(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Map:
		for key, item := range v.Seq2() {
			w.value(key)
			w.value(item)
		}
	case v.Kind() == reflect.Slice && plain(v.Type()):
		w.bytes(memoryOf(v))
	default:
		for i := range v.Len() {
			w.value(v.Index(i))
		}
	}
}
