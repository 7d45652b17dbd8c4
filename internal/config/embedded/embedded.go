// Package embedded looks through the wrappers that users write around the parts of a job.
//
// A struct that embeds an interface has only the methods of that interface, so a type assertion misses what else the
// value inside can do. Such a wrapper need not declare a method such as Unwrap, and so this package uses reflection.
package embedded

import "reflect"

// Find returns the outermost T among part and the parts that it embeds. It follows each embedded field that is an I.
func Find[T, I any](part I) (found T, ok bool) {
	if found, ok := any(part).(T); ok {
		return found, true
	}
	for _, field := range Fields(part) {
		if !field.Type().Implements(reflect.TypeFor[I]()) {
			continue
		}
		found, ok = Find[T](field.Interface().(I))
		if ok {
			break
		}
	}
	return found, ok
}

// Fields returns the embedded fields of a struct, or of a pointer to one, except those that are nil. Each has an
// address and can be read, also if its type is not exported.
func Fields(part any) (fields []reflect.Value) {
	v := reflect.Indirect(reflect.ValueOf(part))
	if v.Kind() != reflect.Struct {
		return nil
	}
	if !v.CanAddr() {
		original := v
		v = reflect.New(v.Type()).Elem()
		v.Set(original)
	}
	for field, value := range v.Fields() {
		canBeNil := value.Kind() == reflect.Pointer || value.Kind() == reflect.Interface
		if field.Anonymous && (!canBeNil || !value.IsNil()) {
			fields = append(fields, reflect.NewAt(field.Type, value.Addr().UnsafePointer()).Elem())
		}
	}
	return fields
}
