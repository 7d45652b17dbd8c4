package config

import (
	"encoding/json"
	"reflect"
	"strings"

	"focus/internal/config/defaults"
)

// Meaning writes a decoded job as JSON that is the same for all ways to write that job: it has no
// short form, and no key with its default value. kinds has the registry for the name of each section.
//
// A default is known in three ways, and each is also what the code uses: the value that was given to
// [RegisterDefaults], a method SetDefaults, or the tag of package defaults. Any other value that is
// written differs from an absent key. An [Overlay] counts as its Keys, so apply it first.
func Meaning(job any, kinds map[string]Kinds) ([]byte, error) {
	v := reflect.ValueOf(job)
	return json.Marshal(normalizer{kinds: kinds}.value("", v, reflect.Zero(v.Type())))
}

// normalizer converts a configuration to maps and lists without defaults.
type normalizer struct {
	kinds map[string]Kinds
	// foreign says that the value lies within a struct of another module.
	foreign bool
}

// value converts the value v of a key. unset is what it would be if the key were absent.
func (n normalizer) value(key string, v, unset reflect.Value) any {
	switch {
	case v.Type() == sectionType:
		return n.section(key, v.Interface().(Section))
	case v.Kind() == reflect.Struct:
		return n.keys(v, unset)
	case v.Kind() == reflect.Pointer && !v.IsNil() && v.Elem().Kind() == reflect.Struct:
		fresh := reflect.New(v.Type().Elem())
		if d, ok := fresh.Interface().(interface{ SetDefaults() }); ok {
			d.SetDefaults()
		}
		// An optional struct that has only defaults still differs from one that is absent.
		return []any{"on", n.value(key, v.Elem(), fresh.Elem())}
	case v.Kind() == reflect.Slice && v.Len() > 0:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = n.value(key, v.Index(i), reflect.Zero(v.Type().Elem()))
		}
		return list
	case isMapOfStructs(v.Type()):
		named := map[string]any{}
		for name, value := range v.Seq2() {
			named[name.String()] = n.value(key, value, reflect.Zero(value.Type()))
		}
		return named
	}
	return plain(v)
}

// section converts a section. Without a registry that can read it, it stays as it was written.
func (n normalizer) section(key string, s Section) any {
	if r := n.kinds[key]; r != nil && r.Keys(s) != nil {
		kind, unset := r.kindOf(s)
		keys := n.keys(reflect.ValueOf(r.Keys(s)), reflect.ValueOf(unset))
		keys["kind"] = kind
		return keys
	}
	var written any
	if s.node != nil {
		_ = s.node.Decode(&written) // it was decoded with its document
	}
	return []any{s.Kind, written}
}

// keys converts the keys of a struct that differ from their values in unset.
func (n normalizer) keys(v, unset reflect.Value) map[string]any {
	keys := map[string]any{}
	for _, f := range fieldsOf(v.Type()) {
		inner := n
		inner.foreign = n.foreign || isForeign(v.Type(), f)
		value, absent := inner.inUse(v, f), inner.inUse(unset, f)
		differs := !reflect.DeepEqual(value.Interface(), absent.Interface())
		if _, twice := keys[f.name]; differs && !twice {
			keys[f.name] = inner.value(f.name, value, absent)
		}
	}
	return keys
}

// inUse returns the value of a key of a struct, or the default that its zero stands for.
func (n normalizer) inUse(v reflect.Value, f field) reflect.Value {
	value := v.FieldByIndex(f.index)
	// Nothing says that the code of another module applies the tags. Its kind can have an env.Limits
	// and set turn_calls to 4 if the key is absent, so `turn_calls: 16` must count as a change.
	if n.foreign || !value.IsZero() {
		return value
	}
	if filled, ok := defaults.Of(v.Type().FieldByIndex(f.index)); ok {
		return filled
	}
	return value
}

// isForeign reports whether t, or an inline struct on the way to its key, is declared in another module.
func isForeign(t reflect.Type, f field) bool {
	for _, i := range f.index {
		if !strings.HasPrefix(t.PkgPath(), "focus/") {
			return true
		}
		t = t.Field(i).Type
	}
	return false
}
