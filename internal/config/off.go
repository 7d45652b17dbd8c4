package config

import (
	"reflect"

	"go.yaml.in/yaml/v3"
)

// numberOrOff is the type of a key that takes a whole number of at least 0, or the word off. Off is stored as -1.
type numberOrOff interface{ IsOff() bool }

const off = "off"

func takesOff(t reflect.Type) bool {
	return t.Kind() == reflect.Int && t.Implements(reflect.TypeFor[numberOrOff]())
}

func decodeNumberOrOff(path string, n *yaml.Node, v reflect.Value) error {
	// PyYAML reads off as false, so a job that has passed through Python has that word.
	if n.Tag == "!!str" && n.Value == off || n.Tag == "!!bool" && n.Value == "false" {
		v.SetInt(-1)
		return nil
	}
	if n.Tag == "!!null" {
		return decodeScalar(path, n, v)
	}
	if decodeScalar(path, n, v) != nil || v.Int() < 0 {
		return Problem{path, n.Line, show(n) + " is neither a whole number of at least 0, such as 400000, nor off"}
	}
	return nil
}
