package config

import (
	"errors"
	"reflect"

	"go.yaml.in/yaml/v3"
)

// isMapOfStructs reports whether t has a struct of keys for each name that the user chooses.
func isMapOfStructs(t reflect.Type) bool {
	return t.Kind() == reflect.Map && t.Key() == reflect.TypeFor[string]() && t.Elem().Kind() == reflect.Struct && len(fieldsOf(t.Elem())) > 0
}

// decodeNamed fills such a map. The YAML package would accept unknown keys in its structs, and no short form.
func decodeNamed(path string, n *yaml.Node, v reflect.Value) error {
	if n.Kind != yaml.MappingNode {
		return Problem{path, n.Line, show(n) + " is not a mapping"}
	}
	var errs []error
	named := reflect.MakeMap(v.Type())
	for i := 0; i+1 < len(n.Content); i += 2 {
		key := n.Content[i]
		at := join(path, key.Value)
		name := reflect.ValueOf(key.Value)
		if named.MapIndex(name).IsValid() {
			errs = append(errs, Problem{at, key.Line, "the key appears twice"})
			continue
		}
		value := reflect.New(v.Type().Elem()).Elem()
		errs = append(errs, decode(at, n.Content[i+1], value))
		named.SetMapIndex(name, value)
	}
	v.Set(named)
	return errors.Join(errs...)
}
