package config

import (
	"reflect"
)

// Overlay is a struct whose keys replace the keys of another struct. It knows which keys the user wrote, so that 0,
// false and "" replace a value too.
type Overlay[T any] struct {
	Keys T `yaml:",inline"`
	// written has the indices of those fields in T.
	written [][]int
}

// overlay is an [Overlay] of any type.
type overlay interface{ wrote(field) }

func (o *Overlay[T]) wrote(f field) { o.written = append(o.written, f.index[1:]) }

// Over returns base with the keys that were written. An optional key that is null counts as not written.
func (o Overlay[T]) Over(base T) T {
	for _, index := range o.written {
		if v := reflect.ValueOf(o.Keys).FieldByIndex(index); v.Kind() != reflect.Pointer || !v.IsNil() {
			reflect.ValueOf(&base).Elem().FieldByIndex(index).Set(v)
		}
	}
	return base
}
