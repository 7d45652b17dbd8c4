// Package embedded looks through the wrappers that users write around the parts of a job.
//
// A struct that embeds an interface has only the methods of that interface, so a type assertion misses what else the
// value inside can do. A released interface cannot get a method such as Unwrap, and so this package uses reflection.
package embedded

import "reflect"

// Find returns the outermost T among part and the parts that it embeds. It follows each embedded field that is an I.
func Find[T, I any](part I) (found T, ok bool) {
	if found, ok := any(part).(T); ok {
		return found, true
	}
	return find[T](reflect.ValueOf(part), reflect.TypeFor[I]())
}

func find[T any](v reflect.Value, kind reflect.Type) (found T, ok bool) {
	for v.Kind() == reflect.Interface || v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct {
		return found, false
	}
	for i := range v.NumField() {
		field := v.Type().Field(i)
		if !field.Anonymous || !field.Type.Implements(kind) {
			continue
		}
		// The value of a field with an unexported type cannot be taken, but what it embeds in turn can.
		inner := v.Field(i)
		if inner.CanInterface() {
			found, ok = inner.Interface().(T)
		}
		if !ok {
			found, ok = find[T](inner, kind)
		}
		if ok {
			break
		}
	}
	return found, ok
}
