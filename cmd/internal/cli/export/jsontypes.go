package export

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// shownTypes has the types that the lines so far have shown, by a path such as completion.tool_calls.function.
// Where datasets sees two types, it reads any JSON. So a path needs no third one, and nothing below it matters.
type shownTypes map[string][]string

// showsNewType reports whether datasets learns a type from an example, and adds those types to shown.
func (c *Chosen) showsNewType(e example, shown shownTypes) (isNew bool) {
	for _, col := range c.columns {
		if col.of == typeObject {
			isNew = shown.addValue(col.name, gjson.ParseBytes(col.value(e).(json.RawMessage))) || isNew
		} else if shown[col.name] == nil && col.value(e) != nil {
			isNew = shown.add(col.name, "value")
		}
	}
	for i, list := range c.messageLists(e, e.storedMessages()) {
		for _, m := range list {
			isNew = shown.addMessage(c.messageColumns()[i], gjson.ParseBytes(m)) || isNew
		}
	}
	return isNew
}

// addMessage adds the types of a message as the run has stored it.
func (s shownTypes) addMessage(column string, m gjson.Result) (isNew bool) {
	fields := m.Map()
	if fields["pictures"].Exists() {
		// They become parts of the content, and entries of `images` unless they are a tool's.
		place := "images"
		if fields["role"].Str == string(rollout.RoleTool) {
			place = "part"
		}
		isNew = s.add(column+".pictures", place)
		delete(fields, "pictures")
	}
	return s.addObject(column, fields) || isNew
}

func (s shownTypes) addObject(path string, fields map[string]gjson.Result) bool {
	isNew := s.add(path, "{"+strings.Join(slices.Sorted(maps.Keys(fields)), ","))
	if len(s[path]) > 1 {
		return isNew
	}
	for key, v := range fields {
		isNew = s.addValue(path+"."+key, v) || isNew
	}
	return isNew
}

func (s shownTypes) addValue(path string, v gjson.Result) (isNew bool) {
	switch {
	case v.IsObject():
		return s.addObject(path, v.Map())
	case v.IsArray():
		isNew = s.add(path, "list")
		for _, item := range v.Array() {
			isNew = s.addValue(path+"[]", item) || isNew
		}
		return isNew
	case v.IsBool():
		return s.add(path, "bool")
	case v.Type == gjson.Null:
		return false
	}
	// Whole numbers and floats together are floats, and not two types.
	isNew = typeOf(v) == typeFloat && s.add(path+"#", "float")
	return s.add(path, v.Type.String()) || isNew
}

func (s shownTypes) add(path, name string) (isNew bool) {
	if len(s[path]) > 1 || slices.Contains(s[path], name) {
		return false
	}
	s[path] = append(s[path], name)
	return true
}
