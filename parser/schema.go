package parser

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"focus/rollout"
)

// kinds is a set of JSON types.
type kinds uint8

const (
	kindString kinds = 1 << iota
	kindNull
	kindInteger
	kindNumber
	kindBoolean
	kindObject
	kindArray
)

func (k kinds) has(other kinds) bool { return k&other != 0 }

var kindNames = map[string]kinds{
	"string": kindString, "null": kindNull, "integer": kindInteger, "number": kindNumber,
	"boolean": kindBoolean, "object": kindObject, "array": kindArray,
}

// schema is the part of a JSON schema that gives text values their type. A schema that
// cannot be parsed is treated as empty.
type schema struct {
	Type                any                        `json:"type"`
	Nullable            any                        `json:"nullable"`
	Enum                []any                      `json:"enum"`
	AnyOf, OneOf, AllOf []schema                   `json:"-"`
	Properties          map[string]json.RawMessage `json:"properties"`
	Items               json.RawMessage            `json:"items"`
	Ref                 any                        `json:"$ref"`

	// root is the whole schema of the tool, which references point into.
	root []byte
}

func (s *schema) UnmarshalJSON(b []byte) error {
	if len(b) > 0 && b[0] != '{' {
		return nil
	}
	type plain schema
	var all struct {
		plain
		AnyOf []schema `json:"anyOf"`
		OneOf []schema `json:"oneOf"`
		AllOf []schema `json:"allOf"`
	}
	if err := json.Unmarshal(b, &all); err != nil {
		return err
	}
	*s = schema(all.plain)
	s.AnyOf, s.OneOf, s.AllOf = all.AnyOf, all.OneOf, all.AllOf
	return nil
}

// parseSchema parses the whole schema of a tool.
func parseSchema(b []byte) *schema { return (&schema{root: b}).part(b) }

// part parses a schema within the same root as s.
func (s *schema) part(b []byte) *schema {
	var p schema
	if json.Unmarshal(b, &p) != nil {
		return &schema{}
	}
	p.resolve(s.root, map[string]bool{})
	return &p
}

// resolve adds what each `$ref` points to as a part of its schema. Pydantic writes enums and nested
// models in this way. A reference is followed only once, so cycles end.
func (s *schema) resolve(root []byte, followed map[string]bool) {
	s.root = root
	if ref, _ := s.Ref.(string); ref != "" && !followed[ref] {
		followed[ref] = true
		var target schema
		if json.Unmarshal(pointedAt(root, ref), &target) == nil {
			s.AllOf = append(s.AllOf, target)
		}
	}
	for _, list := range [][]schema{s.AnyOf, s.OneOf, s.AllOf} {
		for i := range list {
			list[i].resolve(root, followed)
			if len(s.Items) == 0 {
				s.Items = list[i].Items
			}
		}
	}
}

// pointedAt returns the part of root that a reference such as #/$defs/Unit names, or nil.
func pointedAt(root []byte, ref string) []byte {
	keys := strings.Split(ref, "/")
	if keys[0] != "#" {
		return nil
	}
	for _, key := range keys[1:] {
		var object map[string]json.RawMessage
		if json.Unmarshal(root, &object) != nil {
			return nil
		}
		root = object[strings.ReplaceAll(strings.ReplaceAll(key, "~1", "/"), "~0", "~")]
	}
	return root
}

// property returns the schema of a key and whether the key is declared. It also searches
// the parts of a combined schema.
func (s *schema) property(key string) (*schema, bool) {
	if b, ok := s.Properties[key]; ok {
		return s.part(b), true
	}
	for _, list := range [][]schema{s.AnyOf, s.OneOf, s.AllOf} {
		for i := range list {
			if p, ok := list[i].property(key); ok {
				return p, true
			}
		}
	}
	return &schema{}, false
}

// kinds returns the types that the schema allows. A schema without a type allows text.
func (s *schema) kinds() kinds {
	k := cmp.Or(s.named(), kindString)
	if s.nullable() {
		k |= kindNull
	}
	return k
}

// nullable reports whether the schema or a part of it has OpenAPI's `nullable: true`, which
// transformers writes for an optional argument.
func (s *schema) nullable() bool {
	return s.Nullable == true || slices.ContainsFunc(slices.Concat(s.AnyOf, s.OneOf, s.AllOf), func(part schema) bool { return part.nullable() })
}

func (s *schema) named() kinds {
	var k kinds
	switch t := s.Type.(type) {
	case string:
		k |= kindNames[t]
	case []any:
		for _, name := range t {
			if name, ok := name.(string); ok {
				k |= kindNames[name]
			}
		}
	}
	for _, v := range s.Enum {
		k |= kindOf(v)
	}
	for _, list := range [][]schema{s.AnyOf, s.OneOf, s.AllOf} {
		for i := range list {
			k |= list[i].named()
		}
	}
	return k
}

func kindOf(v any) kinds {
	switch v := v.(type) {
	case nil:
		return kindNull
	case string:
		return kindString
	case bool:
		return kindBoolean
	case float64:
		if v == float64(int64(v)) {
			return kindInteger
		}
		return kindNumber
	case []any:
		return kindArray
	}
	return kindObject
}

// schemaOf returns the schema of a tool's arguments; empty if the tool is not declared.
func (t *turn) schemaOf(tool string) *schema {
	for i := range t.tools {
		if t.tools[i].Name == tool {
			return t.schema(t.tools[i])
		}
	}
	return &schema{}
}

// schema parses the schema of a tool once per turn.
func (t *turn) schema(tool rollout.ToolSchema) *schema {
	s, ok := t.schemas[tool.Name]
	if !ok {
		s = parseSchema(tool.Parameters)
		if t.schemas == nil {
			t.schemas = make(map[string]*schema)
		}
		t.schemas[tool.Name] = s
	}
	return s
}
