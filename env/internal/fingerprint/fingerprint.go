// Package fingerprint tells whether the memory behind a value has changed.
package fingerprint

import (
	"hash/maphash"
	"math"
	"reflect"
	"time"
)

const (
	// maxValues bounds the work for one fingerprint.
	maxValues = 20_000
	// maxLength is the most items or bytes that are read of one map, slice or string. Of a longer one, such as a corpus,
	// only the length counts.
	maxLength = 1000
)

var seed = maphash.MakeSeed()

// Of returns a hash of all that v refers to, also through unexported fields. It holds only within this process. ok is
// false if v is too large.
//
// A struct with a lock, such as a client or a cache, is meant to be shared, and other goroutines may write to it. So it
// is left out. If v itself points to one, its fields count, but not what they refer to.
func Of(v any) (sum uint64, ok bool) {
	w := walk{seen: map[object]bool{}}
	root := reflect.ValueOf(v)
	if root.Kind() == reflect.Pointer && hasLock(root.Type().Elem()) {
		return surface(root.Elem()), true
	}
	sum = w.hash(root)
	return sum + w.objects, w.values <= maxValues
}

// object is the target of a pointer or a map. A struct and its first field have the same address.
type object struct {
	address uintptr
	of      reflect.Type
}

type walk struct {
	seen map[object]bool
	// objects is the sum of the hashes of all objects. Maps have no order, and the sum needs none.
	objects uint64
	values  int
}

func mix(a, b uint64) uint64 { return maphash.Comparable(seed, [2]uint64{a, b}) }

func (w *walk) hash(v reflect.Value) (sum uint64) {
	w.values++
	if w.values > maxValues {
		return 0
	}
	switch v.Kind() {
	case reflect.Interface:
		return w.hash(v.Elem())
	case reflect.Pointer, reflect.Map:
		at := object{v.Pointer(), v.Type()}
		if !v.IsNil() && !w.seen[at] {
			w.seen[at] = true
			content := w.content(v)
			w.objects += mix(uint64(at.address), content)
		}
		return uint64(at.address)
	case reflect.Slice:
		// Two branches that append to one slice write to the same place behind its end.
		return mix(uint64(v.Len()), w.items(v.Slice(0, v.Cap())))
	case reflect.Array:
		return w.items(v)
	case reflect.Struct:
		// The local time zone is filled in when a time is first printed.
		if hasLock(v.Type()) || v.Type() == reflect.TypeFor[time.Location]() {
			return 0
		}
		for i := range v.NumField() {
			sum = mix(sum, w.hash(v.Field(i)))
		}
		return sum
	case reflect.String:
		return mix(uint64(v.Len()), maphash.String(seed, v.String()[:min(v.Len(), maxLength)]))
	}
	return number(v)
}

func (w *walk) content(v reflect.Value) uint64 {
	if v.Kind() == reflect.Pointer {
		return w.hash(v.Elem())
	}
	sum := uint64(v.Len())
	if v.Len() > maxLength {
		return sum
	}
	for key, item := range v.Seq2() {
		sum += mix(w.hash(key), w.hash(item))
	}
	return sum
}

func (w *walk) items(v reflect.Value) (sum uint64) {
	if v.Len() > maxLength {
		return 0
	}
	for i := range v.Len() {
		sum = mix(sum, w.hash(v.Index(i)))
	}
	return sum
}

// surface returns a hash of the numbers and the lengths in a struct. It follows no reference.
func surface(v reflect.Value) (sum uint64) {
	if !v.IsValid() {
		return 0
	}
	for i := range v.NumField() {
		switch field := v.Field(i); field.Kind() {
		case reflect.Map, reflect.Slice, reflect.String:
			sum = mix(sum, uint64(field.Len()))
		default:
			sum = mix(sum, number(field))
		}
	}
	return sum
}

// number returns the bits of a number or a truth value, and 0 for any other value.
func number(v reflect.Value) uint64 {
	switch {
	case v.Kind() == reflect.Bool && v.Bool():
		return 1
	case v.CanInt():
		return uint64(v.Int())
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return math.Float64bits(v.Float())
	}
	return 0
}

// hasLock reports whether t is a struct with a field from package sync or sync/atomic, or with a pointer to one.
func hasLock(t reflect.Type) bool {
	if t.Kind() != reflect.Struct {
		return false
	}
	for field := range t.Fields() {
		of := field.Type
		if of.Kind() == reflect.Pointer {
			of = of.Elem()
		}
		if path := of.PkgPath(); path == "sync" || path == "sync/atomic" {
			return true
		}
	}
	return t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic"
}
