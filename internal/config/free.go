package config

import (
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// freeNames need no tag, so that they are free in the kinds of other modules too.
var freeNames = []string{"url", "api_key_env", "connections", "retries", "backoff", "backoff_max", "generate_timeout"}

// Free reports whether a key of a decoded job, such as reward[1].url, may change when a run is resumed.
// Such a key says where a server is and how often and how long it is asked, but not what. Its field, or one
// above it, has the tag `resume:"free"`. What a user passes to their own code is never free. kinds has
// the registry for the name of each section.
func Free(job any, key string, kinds map[string]Kinds) bool {
	v := reflect.ValueOf(job)
	parts := strings.Split(key, ".")
	for at, part := range parts {
		if v.IsValid() && isMapOfStructs(v.Type()) {
			// A name can have dots, as gpt-4.1 has. So the key of the struct is the last part.
			last := len(parts) - 1
			return at < last && Free(reflect.Zero(v.Type().Elem()).Interface(), parts[last], kinds)
		}
		if v.Kind() != reflect.Struct {
			return false
		}
		name, index, _ := strings.Cut(strings.TrimSuffix(part, "]"), "[")
		f, ok := find(fieldsOf(v.Type()), name)
		if !ok {
			return false
		}
		tagged := v.Type().FieldByIndex(f.index).Tag.Get("resume") == "free"
		if tagged || slices.Contains(freeNames, name) {
			return true
		}
		v = v.FieldByIndex(f.index)
		// A list of one section can be written without the list, and then has no index.
		if i, _ := strconv.Atoi(index); v.Kind() == reflect.Slice && i < v.Len() {
			v = v.Index(i)
		}
		if s, ok := v.Interface().(Section); ok && kinds[name] != nil {
			v = reflect.ValueOf(kinds[name].Keys(s))
		}
		v = reflect.Indirect(v)
	}
	return false
}
