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
		list, err := DecodeList(n)
		if err != nil {
			return Problem{path, n.Line, err.Error()}
		}
		key.List = list
		return nil
	case yaml.MappingNode:
		return Problem{path, n.Line, "a mapping is neither the path of a file nor a list"}
	}
	return decodeInto(path, n, &key.Path)
}

// DecodeList returns the items of a YAML list. A date stays the text that the user wrote.
func DecodeList(n *yaml.Node) (list []any, err error) {
	datesAsText(n)
	err = n.Decode(&list)
	return list, err
}

func datesAsText(n *yaml.Node) {
	if n.Kind == yaml.ScalarNode && n.ShortTag() == "!!timestamp" {
		n.Tag = "!!str"
	}
	for _, inner := range n.Content {
		datesAsText(inner)
	}
}

// plain returns the value as the job has it.
func (f FileOrList) plain() any {
	if f.List == nil {
		return f.Path
	}
	return f.List
}
