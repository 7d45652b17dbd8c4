package response

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/parser/internal/pyregex"
)

// Template is a response template: it says how a model's reply divides into reasoning, answer and tool calls. It is
// safe for concurrent use.
type Template struct {
	// Reasoning, Content and Calls are the fields for the reasoning, the answer and the tool calls. Each is nil if the
	// template has no such field.
	Reasoning, Content, Calls *Field
	// Fields has all fields of the template, sorted by name. That order decides between two markers that
	// match the same text.
	Fields []*Field
	// implicit is the field without an opening marker. It gets the text outside of all other regions.
	implicit *Field
	anchor   *pyregex.Pattern
}

// Field describes how one part of a message, such as its reasoning or its tool calls, is marked and parsed in a reply.
type Field struct {
	Name string
	// Open and Close are the patterns of the markers around the field's text. Each is nil if the field
	// has no such marker.
	Open, Close *pyregex.Pattern
	// OpenText and CloseText are the field's markers as plain texts. Each is empty unless the template
	// gives the marker as one text.
	OpenText, CloseText string
	Content             *Content
	Repeats, Required   bool
	// Join is the separator between the texts of a field that occurs several times in a reply.
	Join string
	// Transform is the JSON of a tool call, with placeholders for the parsed content. It is nil if the
	// content is that JSON already.
	Transform     json.RawMessage
	TransformEach bool
}

// Load reads a response template from its JSON.
func Load(spec []byte) (*Template, error) {
	keys := struct {
		Version  float64                    `json:"version"`
		Defaults map[string]any             `json:"defaults"`
		Fields   map[string]json.RawMessage `json:"fields"`
		Anchor   json.RawMessage            `json:"start_anchor"`
		Pattern  *string                    `json:"start_anchor_pattern"`
	}{Version: 1}
	if err := decode(spec, &keys); err != nil {
		return nil, err
	}
	if keys.Version != 1 {
		return nil, lacks("version %v", keys.Version)
	}
	for _, name := range slices.Sorted(maps.Keys(keys.Defaults)) {
		if name != "role" && !isEmpty(keys.Defaults[name]) {
			return nil, lacks("a default for %.40q", name)
		}
	}
	anchor, _, err := marker("start_anchor", keys.Anchor, keys.Pattern)
	if err != nil {
		return nil, err
	}
	if anchor == nil || len(keys.Fields) == 0 {
		return nil, errors.New("it needs fields, and start_anchor or start_anchor_pattern")
	}
	t := &Template{anchor: anchor}
	for _, name := range slices.Sorted(maps.Keys(keys.Fields)) {
		if err := t.add(name, keys.Fields[name]); err != nil {
			return nil, fmt.Errorf("fields.%.40s: %w", name, err)
		}
		if _, hasDefault := keys.Defaults[name]; hasDefault {
			t.Fields[len(t.Fields)-1].Required = false
		}
	}
	return t, nil
}

func isEmpty(v any) bool {
	list, isList := v.([]any)
	return v == nil || v == "" || isList && len(list) == 0
}

func lacks(feature string, args ...any) error {
	return fmt.Errorf("focus does not support "+feature, args...)
}

// decode reads the JSON of a response template into v, and refuses each key that v does not have.
func decode(spec []byte, v any) error {
	decoder := json.NewDecoder(bytes.NewReader(spec))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(v)
	if err == nil {
		return nil
	}
	if key, isUnknown := strings.CutPrefix(err.Error(), "json: unknown field "); isUnknown {
		return lacks("the key %.60s", key)
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return fmt.Errorf("%s cannot be a JSON %s", cmp.Or(wrong.Field, "it"), wrong.Value)
	}
	return err
}

// add reads one field of a response template, and assigns it to the reasoning, the answer or the tool
// calls by its name.
func (t *Template) add(name string, spec []byte) error {
	var part **Field
	switch name {
	case "reasoning_content", "reasoning", "thinking":
		part = &t.Reasoning
	case "content":
		part = &t.Content
	case "tool_calls":
		part = &t.Calls
	default:
		return lacks("a field of this name, only reasoning_content, reasoning or thinking, content and tool_calls")
	}
	if *part != nil {
		return lacks("a second field for reasoning")
	}
	f, err := loadField(name, spec)
	if err != nil {
		return err
	}
	if f.Open == nil {
		if t.implicit != nil {
			return errors.New("only one field may lack open and open_pattern")
		}
		t.implicit = f
	}
	*part = f
	t.Fields = append(t.Fields, f)
	return nil
}

func loadField(name string, spec []byte) (*Field, error) {
	keys := struct {
		Open          json.RawMessage  `json:"open"`
		OpenPattern   *string          `json:"open_pattern"`
		Close         json.RawMessage  `json:"close"`
		ClosePattern  *string          `json:"close_pattern"`
		Content       string           `json:"content"`
		ContentArgs   json.RawMessage  `json:"content_args"`
		Repeats       bool             `json:"repeats"`
		Join          *string          `json:"join"`
		Optional      bool             `json:"optional"`
		Transform     *json.RawMessage `json:"transform"`
		TransformEach bool             `json:"transform_each"`
	}{Content: Text, Optional: true}
	if err := decode(spec, &keys); err != nil {
		return nil, err
	}
	f := &Field{Name: name, Repeats: keys.Repeats, Required: !keys.Optional, TransformEach: keys.TransformEach}
	var errOpen, errClose, errContent error
	f.Open, f.OpenText, errOpen = marker("open", keys.Open, keys.OpenPattern)
	f.Close, f.CloseText, errClose = marker("close", keys.Close, keys.ClosePattern)
	f.Content, errContent = loadContent(keys.Content, keys.ContentArgs)
	if err := errors.Join(errOpen, errClose, errContent); err != nil {
		return nil, err
	}
	if keys.Transform != nil {
		f.Transform = *keys.Transform
	}
	joins := keys.Join != nil
	if joins {
		f.Join = *keys.Join
	}
	switch isCalls := name == "tool_calls"; {
	case joins && (isCalls || !f.Repeats):
		return nil, errors.New("join needs a field of text with repeats: true")
	case f.TransformEach && f.Transform == nil:
		return nil, errors.New("transform_each needs a transform")
	case isCalls:
		return f, f.checkTransform()
	case f.Content.Kind != Text:
		return nil, lacks("the content %s in this field, only text", f.Content.Kind)
	case f.Transform != nil:
		return nil, lacks("a transform in this field")
	case f.Repeats && !joins:
		return nil, lacks("repeats without join in this field")
	}
	return f, nil
}

// marker compiles a marker that is given as a text, a list of texts or a pattern. only is the text, if there is just one.
func marker(key string, texts json.RawMessage, pattern *string) (p *pyregex.Pattern, only string, err error) {
	switch {
	case texts != nil && pattern != nil:
		return nil, "", fmt.Errorf("set either %s or %s_pattern", key, key)
	case pattern != nil:
		p, err = compile(key+"_pattern", *pattern)
		return p, "", err
	case texts == nil:
		return nil, "", nil
	}
	var list []string
	if json.Unmarshal(texts, &only) == nil {
		list = []string{only}
	} else if json.Unmarshal(texts, &list) != nil {
		list = nil
	}
	if len(list) == 0 || slices.Contains(list, "") {
		return nil, "", fmt.Errorf("%s must be a text or a list of texts, and not empty", key)
	}
	// The longer texts of a marker are tried first, so that they win over a text with which they begin.
	slices.SortStableFunc(list, func(a, b string) int { return len(b) - len(a) })
	for i := range list {
		list[i] = pyregex.Quote(list[i])
	}
	p, err = compile(key, strings.Join(list, "|"))
	return p, only, err
}

func compile(key, pattern string) (*pyregex.Pattern, error) {
	p, err := pyregex.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", key, err)
	}
	return p, nil
}
