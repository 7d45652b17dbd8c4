package config

import (
	"reflect"

	"go.yaml.in/yaml/v3"
)

// FileOrList is a key that takes the path of a file with a list, or that list itself. The kind checks the items.
type FileOrList struct {
	Path string
	// List is nil unless the job has the list itself.
	List []any
}

var fileOrListType = reflect.TypeFor[FileOrList]()

func decodeFileOrList(path string, n *yaml.Node, v reflect.Value) error {
	key := v.Addr().Interface().(*FileOrList)
	*key = FileOrList{}
	switch n.Kind {
	case yaml.SequenceNode:
		if err := n.Decode(&key.List); err != nil {
			return Problem{path, n.Line, err.Error()}
		}
		return nil
	case yaml.MappingNode:
		return Problem{path, n.Line, "a mapping is neither the path of a file nor a list"}
	}
	return decodeInto(path, n, &key.Path)
}

// plain returns the value as the job has it.
func (f FileOrList) plain() any {
	if f.List == nil {
		return f.Path
	}
	return f.List
}
