package config

import (
	"encoding/json"
	"reflect"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Kinds is a [Registry] of any type.
type Kinds interface {
	// Keys returns the configuration of a section, or nil if it has a mistake.
	Keys(Section) any
	// kindOf returns the name of a section's kind, and its configuration without any key.
	kindOf(Section) (name string, defaults any)
}

func (r *Registry[D, T]) kindOf(s Section) (string, any) {
	name := r.named(s).Kind
	return name, r.kinds[name].defaults
}

// Meaning writes a decoded job as JSON that is the same for all ways to write that job: it has no
// short form, and no key with its default value. kinds has the registry for the name of each section.
// If zero stands for a default, the description of the key must state it, as in "Default 16."
func Meaning(job any, kinds map[string]Kinds, d Descriptions) ([]byte, error) {
	v := reflect.ValueOf(job)
	return json.Marshal(meaning{kinds, d}.of("", v, reflect.Zero(v.Type())))
}

type meaning struct {
	kinds        map[string]Kinds
	descriptions Descriptions
}

// of returns the value v of a key. unset is what it would be if the key were absent.
func (m meaning) of(key string, v, unset reflect.Value) any {
	switch {
	case v.Type() == sectionType:
		return m.section(key, v.Interface().(Section))
	case v.Kind() == reflect.Struct:
		return m.keys(v, unset)
	case v.Kind() == reflect.Pointer && !v.IsNil() && v.Elem().Kind() == reflect.Struct:
		fresh := reflect.New(v.Type().Elem())
		if d, ok := fresh.Interface().(interface{ SetDefaults() }); ok {
			d.SetDefaults()
		}
		return []any{"on", m.of(key, v.Elem(), fresh.Elem())} // it is on also without any key
	case v.Kind() == reflect.Slice && v.Len() > 0:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = m.of(key, v.Index(i), reflect.Zero(v.Type().Elem()))
		}
		return list
	}
	return plain(v)
}

func (m meaning) section(key string, s Section) any {
	if r := m.kinds[key]; r != nil && r.Keys(s) != nil {
		kind, defaults := r.kindOf(s)
		keys := m.keys(reflect.ValueOf(r.Keys(s)), reflect.ValueOf(defaults))
		keys["kind"] = kind
		return keys
	}
	var written any
	if s.node != nil {
		_ = s.node.Decode(&written) // it was decoded with its document
	}
	return []any{s.Kind, written}
}

func (m meaning) keys(v, unset reflect.Value) map[string]any {
	keys := map[string]any{}
	o, isOverlay := v.Interface().(interface{ has(field) bool })
	for _, f := range fieldsOf(v.Type()) {
		value, absent := v.FieldByIndex(f.index), unset.FieldByIndex(f.index)
		matters := !reflect.DeepEqual(value.Interface(), absent.Interface()) && (!absent.IsZero() || !m.isDefault(f, value))
		if isOverlay {
			matters = o.has(f)
		}
		if _, twice := keys[f.name]; matters && !twice {
			keys[f.name] = m.of(f.name, value, absent)
		}
	}
	return keys
}

// statedDefault matches a default that is one value. After a colon, words such as "none" describe and
// are no value. After a semicolon, a condition can follow.
var statedDefault = regexp.MustCompile(`\bDefault(?: (\S+?)|: (\d\S*?))[.:,](?:\s|$)`)

// isDefault reports whether the description of a key states this value as its default.
func (m meaning) isDefault(f field, v reflect.Value) bool {
	stated := statedDefault.FindStringSubmatch(f.doc + " " + m.descriptions[f.id])
	if stated == nil || f.typ == sectionType {
		return false
	}
	text := strings.NewReplacer(",", "", "−", "-").Replace(stated[1] + stated[2])
	want := reflect.New(f.typ).Elem()
	var n yaml.Node
	return yaml.Unmarshal([]byte(text), &n) == nil && len(n.Content) == 1 && decode("", n.Content[0], want) == nil &&
		reflect.DeepEqual(want.Interface(), v.Interface())
}
