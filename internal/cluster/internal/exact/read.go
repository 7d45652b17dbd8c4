package exact

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"reflect"
	"time"
	"unsafe"
)

// Source has the bytes of one value. Len returns how many are left.
type Source interface {
	io.Reader
	io.ByteReader
	Len() int
}

var errLength = errors.New("the message does not have the length that it states")

// Read fills the zero value to which into points.
func Read(from Source, into any) error {
	r := reader{from: from}
	if r.value(reflect.ValueOf(into).Elem()); r.err == nil && from.Len() != 0 {
		return errLength
	}
	return r.err
}

// reader reads zeros after its first error.
type reader struct {
	from Source
	err  error
}

func (r *reader) bytes(b []byte) {
	if r.err == nil {
		_, r.err = io.ReadFull(r.from, b)
	}
}

func (r *reader) number() (n int64) {
	if r.err == nil {
		n, r.err = binary.ReadVarint(r.from)
	}
	return n
}

func (r *reader) length() int {
	n := r.number()
	if n < 0 || n > int64(r.from.Len()) {
		n, r.err = 0, errLength
	}
	return int(n)
}

func (r *reader) value(v reflect.Value) {
	switch k := v.Kind(); {
	case v.CanInt():
		v.SetInt(r.number())
	case v.CanUint():
		v.SetUint(uint64(r.number()))
	case v.CanFloat():
		v.SetFloat(math.Float64frombits(uint64(r.number())))
	case k == reflect.Bool:
		v.SetBool(r.number() != 0)
	case k == reflect.String:
		b := make([]byte, r.length())
		r.bytes(b)
		v.SetString(unsafe.String(unsafe.SliceData(b), len(b)))
	case v.Type() == timeType:
		if r.number() != 0 {
			v.Set(reflect.ValueOf(time.Unix(0, r.number())))
		}
	case k == reflect.Struct:
		for i := range v.NumField() {
			if f := v.Field(i); f.CanSet() {
				r.value(f)
			}
		}
	case k == reflect.Array:
		r.items(v)
	case r.number() == 0:
	case k == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		r.value(v.Elem())
	case k == reflect.Slice:
		n := r.length()
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		r.items(v)
	case k == reflect.Map:
		r.pairs(v)
	default:
		r.err = fmt.Errorf("a %s cannot be received", v.Type())
	}
}

func (r *reader) items(v reflect.Value) {
	if v.Kind() == reflect.Slice && plain(v.Type()) {
		r.bytes(memoryOf(v))
		return
	}
	for i := range v.Len() {
		r.value(v.Index(i))
	}
}

func (r *reader) pairs(v reflect.Value) {
	v.Set(reflect.MakeMap(v.Type()))
	for range r.length() {
		key, item := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		r.value(key)
		r.value(item)
		v.SetMapIndex(key, item)
	}
}
