package config

import (
	"fmt"
	"reflect"
	"time"
)

// plain converts a configuration to maps, lists and values that JSON can write. It uses the
// same keys as the decoder. If two fields have the same key, it takes the one that the decoder
// fills.
func plain(v reflect.Value) any {
	switch {
	case v.Type() == sectionType:
		return v.Interface().(Section).Kind
	case v.Type() == durationType:
		return time.Duration(v.Int()).String()
	case v.Type() == fileOrListType:
		return v.Interface().(FileOrList).plain()
	case takesOff(v.Type()) && v.Interface().(numberOrOff).IsOff():
		return off
	}
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return nil
		}
		return plain(v.Elem())
	case reflect.Struct:
		keys := map[string]any{}
		for _, f := range fieldsOf(v.Type()) {
			if _, ok := keys[f.name]; !ok && (!f.omitEmpty || !v.FieldByIndex(f.index).IsZero()) {
				keys[f.name] = plain(v.FieldByIndex(f.index))
			}
		}
		return keys
	case reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = plain(v.Index(i))
		}
		return list
	case reflect.Map:
		keys := map[string]any{}
		for it := v.MapRange(); it.Next(); {
			keys[fmt.Sprint(it.Key())] = plain(it.Value())
		}
		return keys
	}
	return v.Interface()
}
