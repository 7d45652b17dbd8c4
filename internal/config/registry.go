package config

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Section is a part of a job file with a `kind:`. Its other keys depend on the kind.
type Section struct {
	Kind string
	path string
	node *yaml.Node
}

// Or returns s with a default kind if it has none, so that a section can have keys without a
// kind.
func (s Section) Or(path, kind string) Section {
	// The file of {path: notes.py} tells the kind; see [Registry].Files.
	if s.Kind == "" && filepath.Ext(s.Text("path")) != ".py" {
		s.Kind, s.path = kind, path
	}
	return s
}

// Given reports whether the file has the section.
func (s Section) Given() bool { return s.Kind != "" || s.node != nil }

// Text returns the value of a key as it was written, or "" if the section lacks it.
func (s Section) Text(key string) string {
	for i := 0; s.node != nil && i+1 < len(s.node.Content); i += 2 {
		if s.node.Content[i].Value == key {
			return s.node.Content[i+1].Value
		}
	}
	return ""
}

// Path returns the key of the section.
func (s Section) Path() string { return s.path }

func decodeSection(path string, n *yaml.Node, v reflect.Value) error {
	if n.Kind == yaml.ScalarNode && n.Tag == "!!str" {
		v.Set(reflect.ValueOf(Section{Kind: n.Value, path: path}))
		return nil
	}
	if n.Kind != yaml.MappingNode {
		return Problem{path, n.Line, show(n) + " is not a mapping with a kind"}
	}
	if len(n.Content) > 0 && n.Content[0].Tag == shortTag {
		n.Content[0].Tag = "!!str" // the text was the kind
	}
	s := Section{path: path, node: n}
	if kind := child(n, "kind"); kind != nil {
		if kind.Kind != yaml.ScalarNode || kind.Value == "" {
			return Problem{join(path, "kind"), n.Line, "is not the name of a kind"}
		}
		s.Kind = kind.Value
	}
	v.Set(reflect.ValueOf(s))
	return nil
}

// Registry holds the kinds that a section can name. T is what a kind builds, and D is what it
// needs for that besides its configuration.
type Registry[D, T any] struct {
	// What names the section in errors, such as "environment".
	What string
	// Files has the kind for a file by its extension. With {".py": "python"}, a section
	// can be just `score.py` or have just a `path`. The kind then needs the key `path`.
	Files map[string]string
	kinds map[string]kind[D, T]
	// advise is the function of [AdviseKinds], or nil.
	advise func(KindGuess) string
}

type kind[D, T any] struct {
	doc string
	// defaults is the configuration if the section has no keys.
	defaults any
	build    func(D, any) (T, error)
	// note is the value of [RegisterNoted], or nil.
	note any
	// sameAs is the kind for which this one is a second name, or ""; see [RegisterSecondName].
	sameAs string
}

// Register adds a kind to a registry. C is its configuration: a struct with yaml tags and,
// if it needs one, a Validate method that reports every problem. doc is one line that
// describes the kind. If the name exists already, the kind is replaced.
func Register[C, D, T any](r *Registry[D, T], name, doc string, build func(D, C) (T, error)) {
	var zero C
	RegisterDefaults(r, name, doc, zero, build)
}

// RegisterDefaults is [Register] with defaults: a key that is absent keeps its value of
// defaults.
func RegisterDefaults[C, D, T any](r *Registry[D, T], name, doc string, defaults C, build func(D, C) (T, error)) {
	if r.kinds == nil {
		r.kinds = map[string]kind[D, T]{}
	}
	// A second name keeps the kind that is replaced here, so the two names now mean different kinds.
	for other, k := range r.kinds {
		if k.sameAs == name {
			k.sameAs = ""
			r.kinds[other] = k
		}
	}
	r.kinds[name] = kind[D, T]{doc: doc, defaults: defaults, build: func(d D, c any) (T, error) { return build(d, c.(C)) }}
}

// Kinds lists the names, sorted.
func (r *Registry[D, T]) Kinds() []string { return slices.Sorted(maps.Keys(r.kinds)) }

// Has reports whether a kind is registered.
func (r *Registry[D, T]) Has(kind string) bool { _, ok := r.kinds[kind]; return ok }

// Key returns the type of a key of a kind, or nil if the kind does not have the key.
func (r *Registry[D, T]) Key(s Section, key string) reflect.Type {
	k, ok := r.kinds[r.named(s).Kind]
	if !ok {
		return nil
	}
	f, _ := find(fieldsOf(reflect.TypeOf(k.defaults)), key)
	return f.typ
}

// Check reads the configuration of a section and builds nothing.
func (r *Registry[D, T]) Check(s Section) error {
	_, _, err := r.read(s)
	return err
}

// JSON returns the configuration of a section, with all defaults, as JSON with sorted keys.
// Sections within it are written as their kind.
func (r *Registry[D, T]) JSON(s Section) ([]byte, error) {
	_, c, err := r.read(s)
	if err != nil {
		return nil, err
	}
	b, err := json.Marshal(plain(reflect.ValueOf(c)))
	if err != nil {
		return nil, fmt.Errorf("write the keys of %s: %w", s.path, err)
	}
	return b, nil
}

// Build builds what a section describes.
func (r *Registry[D, T]) Build(d D, s Section) (T, error) {
	var zero T
	k, c, err := r.read(s)
	if err != nil {
		return zero, err
	}
	out, err := k.build(d, c)
	if err != nil {
		return zero, s.Under(err)
	}
	return out, nil
}

func (s Section) line() int {
	if s.node == nil {
		return 0
	}
	return s.node.Line
}

// validator is a configuration with a Validate method.
type validator interface{ Validate() error }

// named returns s with the kind that fits its file; see Files.
func (r *Registry[D, T]) named(s Section) Section {
	file := s.Kind
	path := child(s.node, "path")
	if file == "" && path != nil {
		file = path.Value
	}
	kind, ok := r.Files[filepath.Ext(file)]
	if !ok || r.Has(s.Kind) {
		return s
	}
	if path == nil {
		var own []*yaml.Node
		if s.node != nil {
			own = s.node.Content
		}
		s.node = &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: s.line(), Content: append([]*yaml.Node{
			{Kind: yaml.ScalarNode, Tag: "!!str", Value: "path"}, {Kind: yaml.ScalarNode, Tag: "!!str", Value: file},
		}, own...)}
	}
	s.Kind = kind
	return s
}

func (r *Registry[D, T]) read(s Section) (kind[D, T], any, error) {
	s = r.named(s)
	k, ok := r.kinds[s.Kind]
	if s.Kind == "" {
		hint := r.advice("", s.node)
		if path := child(s.node, "path"); path != nil && hint == "" {
			hint = r.instead(path.Value)
		}
		return k, nil, Problem{s.path, s.line(), fmt.Sprintf("kind is missing: name the %s%s (known: %s)", r.What, hint, strings.Join(r.Kinds(), ", "))}
	}
	if !ok {
		hint := cmp.Or(r.advice(s.Kind, s.node), r.instead(s.Kind))
		return k, nil, Problem{join(s.path, "kind"), s.line(), fmt.Sprintf("no %s of kind %q%s (known: %s)", r.What, s.Kind, hint, strings.Join(r.Kinds(), ", "))}
	}
	v := reflect.New(reflect.TypeOf(k.defaults)).Elem()
	v.Set(reflect.ValueOf(k.defaults))
	if s.node != nil {
		if err := decodeStruct(s.path, without(s.node, "kind"), v); err != nil {
			return k, nil, r.owned(s, err)
		}
	}
	if c, ok := v.Interface().(validator); ok {
		if err := c.Validate(); err != nil {
			return k, nil, s.Under(err)
		}
	}
	return k, v.Interface(), nil
}

// with lists the kinds that have a key.
func (r *Registry[D, T]) with(key string) (names []string) {
	for _, name := range r.Kinds() {
		if _, has := find(fieldsOf(reflect.TypeOf(r.kinds[name].defaults)), key); has {
			names = append(names, name)
		}
	}
	return names
}

// runners are the programs that run a script, by its extension.
var runners = map[string]string{".js": "node, ", ".mjs": "node, ", ".ts": "node, ", ".sh": "sh, "}

// instead says what to write instead of a text that is no kind. The text can be an address, a
// program, or a kind with a mistake.
func (r *Registry[D, T]) instead(text string) string {
	key, value := "url", strconv.Quote(text)
	if !strings.Contains(text, "://") {
		key, value = "command", "["+runners[filepath.Ext(text)]+strings.Join(strings.Fields(text), ", ")+"]"
	}
	kinds := r.with(key)
	if !strings.ContainsAny(text, "./ ") || len(kinds) == 0 {
		return r.misspelt(text)
	}
	hint := fmt.Sprintf("; write {kind: %s, %s: %s}", kinds[0], key, value)
	if len(kinds) > 1 {
		hint += fmt.Sprintf(", or another kind that has the key %s: %s", key, strings.Join(kinds[1:], ", "))
	}
	return hint
}

// owned explains the errors about an unknown key of the section.
func (r *Registry[D, T]) owned(s Section, err error) error {
	var out []error
	for _, e := range flatten(err) {
		p, ok := asProblem(e)
		if ok && strings.HasPrefix(p.Text, unknownKey) {
			p.Text = r.unknownKeyText(s, p)
			e = p
		}
		out = append(out, e)
	}
	return errors.Join(out...)
}

// unknownKeyText names the kinds that have the key, and the keys that the section's kind has.
func (r *Registry[D, T]) unknownKeyText(s Section, p Problem) string {
	key := strings.TrimPrefix(p.Path, s.path+".")
	owners := r.with(key)
	if len(owners) == 0 {
		// A suggestion by spelling says enough, and the kind's keys do not help within one of them.
		if p.Text != unknownKey || strings.Contains(key, ".") {
			return p.Text
		}
		return p.Text + r.keysOfKind(s.Kind)
	}
	text := fmt.Sprintf("%s of kind %s; it is a key of %s", unknownKey, s.Kind, strings.Join(owners, ", "))
	if kind := child(s.node, "kind"); kind != nil && kind.Line == 0 && p.Line > 0 {
		text += fmt.Sprintf("; --set %s=%s replaces the whole section", s.path, s.Kind)
	} else if kind == nil { // the section has its default kind
		text += r.advice("", s.node)
	}
	return text + r.keysOfKind(s.Kind)
}

func without(n *yaml.Node, key string) *yaml.Node {
	out := *n
	out.Content = nil
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value != key {
			out.Content = append(out.Content, n.Content[i], n.Content[i+1])
		}
	}
	return &out
}

// Join joins the errors and leaves out those that are there twice.
func Join(errs ...error) error {
	var out []error
	seen := map[string]bool{}
	for _, e := range flatten(errors.Join(errs...)) {
		if !seen[e.Error()] {
			seen[e.Error()] = true
			out = append(out, e)
		}
	}
	return errors.Join(out...)
}
