package config

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
)

// Schema is a JSON schema (draft 2020-12) as nested maps.
type Schema map[string]any

// Descriptions has the description of each key of this module by the id of the key, such as
// "focus/env/calculator.Config.max_ops". Kinds of other modules describe their keys with the
// field tag `doc`, which takes precedence.
type Descriptions map[string]string

// SchemaOf returns the schema of a struct. sections has the schema of each section by its key,
// at any depth.
func SchemaOf(v any, sections map[string]Schema, d Descriptions) Schema {
	return d.structSchema(reflect.TypeOf(v), sections)
}

func (d Descriptions) structSchema(t reflect.Type, sections map[string]Schema) Schema {
	props, form := Schema{}, any("object")
	for _, f := range fieldsOf(t) {
		if props[f.name] != nil {
			continue // as in decoding, a kind's own key hides one that all kinds have
		}
		if f.short {
			form = []string{"string", "object"}
		}
		if f.short && f.typ == pathsType {
			form = []string{"string", "array", "object"}
		}
		s, ok := sections[f.name]
		switch {
		case ok && f.typ == reflect.SliceOf(sectionType):
			one := s["anyOf"].([]Schema)
			s = Schema{"anyOf": append(slices.Clip(one), Schema{"type": "array", "items": s})}
		case !ok || f.typ != sectionType:
			s = d.typeSchema(f.typ, sections)
		}
		s = maps.Clone(s)
		if text := cmp.Or(f.doc, d[f.id]); text != "" {
			s["description"] = text
		}
		props[f.name] = s
	}
	return Schema{"type": form, "properties": props, "additionalProperties": false}
}

func (d Descriptions) typeSchema(t reflect.Type, sections map[string]Schema) Schema {
	switch {
	case t == durationType:
		return Schema{"type": "string", "examples": []string{"30s", "5m"}}
	case t == pathsType:
		return Schema{"type": []string{"string", "array"}, "items": Schema{"type": "string"}}
	case t == fileOrListType:
		return Schema{"type": []string{"string", "array"}, "items": Schema{}}
	case takesOff(t):
		return Schema{"type": []string{"integer", "string"}, "minimum": 0, "pattern": "^off$"}
	case t == sectionType:
		return Schema{"type": []string{"string", "object"}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return d.typeSchema(t.Elem(), sections)
	case reflect.Struct:
		return d.structSchema(t, sections)
	case reflect.Slice:
		return Schema{"type": "array", "items": d.typeSchema(t.Elem(), sections)}
	case reflect.Map:
		return Schema{"type": "object", "additionalProperties": d.typeSchema(t.Elem(), sections)}
	case reflect.Interface:
		return Schema{} // any value
	case reflect.String:
		return Schema{"type": "string"}
	case reflect.Bool:
		return Schema{"type": "boolean"}
	case reflect.Float32, reflect.Float64:
		return Schema{"type": "number"}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return Schema{"type": "integer", "minimum": 0}
	}
	return Schema{"type": "integer"}
}

// Schema returns the schema of a section. Its value is the name of a kind, or a mapping with
// `kind` and the keys of that kind. sections is as in [SchemaOf].
func (r *Registry[D, T]) Schema(sections map[string]Schema, d Descriptions) Schema {
	var any []Schema
	for _, name := range r.Kinds() {
		k := r.kinds[name]
		s := d.structSchema(reflect.TypeOf(k.defaults), sections)
		s["properties"].(Schema)["kind"] = Schema{"const": name, "description": k.doc}
		s["required"] = []string{"kind"}
		if slices.Contains(slices.Collect(maps.Values(r.Files)), name) {
			s["required"] = []string{"path"} // it shows the kind
		}
		s["description"] = k.doc
		any = append(any, s)
	}
	for extension, name := range r.Files {
		any = append(any, Schema{"type": "string", "pattern": `\` + extension + "$", "description": "a file: short for kind " + name + " with this path"})
	}
	any = append(any, Schema{"enum": r.Kinds(), "description": "a kind with its defaults"})
	return Schema{"anyOf": any}
}
