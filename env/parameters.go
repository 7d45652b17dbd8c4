package env

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
)

// parametersOf returns the JSON schema of the arguments of a tool. The comment of [NewTool] gives the rules.
func parametersOf(t reflect.Type) (json.RawMessage, error) {
	t = withoutPointers(t)
	if t.Kind() != reflect.Struct || decodesItself(t) {
		return nil, fmt.Errorf("the arguments have the type %s: use a struct with one field for each argument", t)
	}
	types := argumentTypes{special: map[reflect.Type]*jsonschema.Schema{}, seen: map[reflect.Type]bool{}}
	if err := types.inspect(t); err != nil {
		return nil, err
	}
	schema, err := jsonschema.ForType(t, &jsonschema.ForOptions{TypeSchemas: types.special})
	if err != nil {
		return nil, err
	}
	fitToTemplates(schema, t)
	return json.Marshal(schema)
}

// argumentTypes finds the types in a tool's arguments for which the schema library and package json disagree. The
// schema of such a type would ask the model for values that the tool can never decode.
type argumentTypes struct {
	// special has, for such types, the schemas to use in place of the schema library's.
	special map[reflect.Type]*jsonschema.Schema
	seen    map[reflect.Type]bool
}

// inspect gives t and the types in it a special schema where they need one. It returns an error for a type for which no
// right schema is known.
func (a argumentTypes) inspect(t reflect.Type) error {
	t = withoutPointers(t)
	if a.seen[t] {
		return nil
	}
	a.seen[t] = true
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[json.RawMessage]():
		a.special[t] = &jsonschema.Schema{}
	case t == reflect.TypeFor[json.Number]():
		a.special[t] = &jsonschema.Schema{Type: "number"}
	case t == reflect.TypeFor[time.Time]():
		a.special[t] = &jsonschema.Schema{Type: "string", Format: "date-time"}
	case implements[json.Unmarshaler](t):
		return fmt.Errorf("the type %s has its own UnmarshalJSON, so its schema is unknown", t)
	case implements[encoding.TextUnmarshaler](t):
		a.special[t] = &jsonschema.Schema{Type: "string"}
	case kind == reflect.Struct:
		return a.inspectFields(t)
	case kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		return a.inspect(t.Elem())
	case kind == reflect.Func, kind == reflect.Chan, kind == reflect.Interface && t.NumMethod() > 0:
		return fmt.Errorf("JSON has no value of the type %s", t)
	}
	return nil
}

func (a argumentTypes) inspectFields(t reflect.Type) error {
	for f := range t.Fields() {
		tag := f.Tag.Get("json")
		name, options, _ := strings.Cut(tag, ",")
		switch {
		case tag == "-" && !f.Anonymous:
			continue
		case f.Anonymous && (name != "" || f.Type.Kind() != reflect.Struct):
			return fmt.Errorf("field %s: only a struct without a pointer and a JSON name can be embedded", f.Name)
		case !f.Anonymous && !f.IsExported():
			return fmt.Errorf("field %s: is not exported, so the model cannot set it", f.Name)
		case slices.Contains(strings.Split(options, ","), "string"):
			return fmt.Errorf("field %s: has the JSON option string, which a schema cannot express", f.Name)
		}
		if err := a.inspect(f.Type); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return nil
}

// fitToTemplates gives the schema of t the form that transformers writes, because chat templates expect it: each value
// has one type, and each struct has properties. It also makes pointers optional, as [MetaOf] does.
func fitToTemplates(s *jsonschema.Schema, t reflect.Type) {
	if s == nil {
		return
	}
	for _, each := range s.Types {
		if each != "null" {
			s.Type = each
		}
	}
	s.Types = nil
	if t.Kind() == reflect.Pointer {
		s.Extra = map[string]any{"nullable": true}
	}
	t = withoutPointers(t)
	switch t.Kind() {
	case reflect.Slice, reflect.Array:
		fitToTemplates(s.Items, t.Elem())
	case reflect.Map:
		fitToTemplates(s.AdditionalProperties, t.Elem())
	case reflect.Struct:
		fitFields(s, t)
	}
}

func fitFields(s *jsonschema.Schema, t reflect.Type) {
	if decodesItself(t) {
		return
	}
	if s.Properties == nil {
		s.Properties = map[string]*jsonschema.Schema{}
	}
	for _, f := range reflect.VisibleFields(t) {
		if f.Anonymous {
			continue
		}
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		name = cmp.Or(name, f.Name)
		fitToTemplates(s.Properties[name], f.Type)
		if f.Type.Kind() == reflect.Pointer {
			s.Required = slices.DeleteFunc(s.Required, func(required string) bool { return required == name })
		}
	}
}

func withoutPointers(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func decodesItself(t reflect.Type) bool {
	return implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t)
}

// implements reports whether a pointer to t implements the interface I.
func implements[I any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}
