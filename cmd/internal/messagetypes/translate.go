package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// basicTypes has the Python type for each basic type of Go that JSON can hold.
var basicTypes = map[string]string{
	"string": "str", "bool": "bool", "float32": "float", "float64": "float", "any": anyJSON,
	"int": "int", "int8": "int", "int16": "int", "int32": "int", "int64": "int", "byte": "int",
	"uint": "int", "uint8": "int", "uint16": "int", "uint32": "int", "uint64": "int", "uintptr": "int",
}

// foreignTypes has the Python type for each type of another module that a message may have.
var foreignTypes = map[string]string{
	"encoding/json.RawMessage":            anyJSON,
	"github.com/goccy/go-json.RawMessage": anyJSON,
	"time.Duration":                       "int",
	"time.Time":                           "str",
}

const (
	// anyJSON is the type of a value that Go does not look into.
	anyJSON = "Any"
	orNone  = " | None"
)

// class is a TypedDict.
type class struct {
	name string
	// origin is the Go struct, with the direction in which it is used.
	origin message
	keys   []key
}

// key is a key of a TypedDict.
type key struct {
	name, pythonType string
	required         bool
	// depth counts the embedded structs around the field.
	depth int
}

// translator makes the classes of one stub.
type translator struct {
	source  *source
	stub    stub
	classes map[string]*class
	// unused has the entries of the stub's tables that no type has needed so far.
	unused map[string]bool
}

// translate returns the classes for the messages of a stub and for the structs in them, sorted by name.
func translate(from *source, s stub) ([]*class, error) {
	t := translator{source: from, stub: s, classes: map[string]*class{}, unused: map[string]bool{}}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(s.types)), s.neverNil) {
		t.unused[name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(s.messages)) {
		m := s.messages[name]
		if m.isOnlyInField() {
			continue
		}
		r, err := from.resolveName(m.goName, nil)
		if err == nil {
			_, err = t.typeOfResolved(r, m.direction, "")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", s.path, err)
		}
	}
	for name := range s.messages {
		if t.classes[name] == nil {
			t.unused[name] = true
		}
	}
	if len(t.unused) > 0 {
		return nil, fmt.Errorf("%s: messages.go lists %v, which no message has", s.path, slices.Sorted(maps.Keys(t.unused)))
	}
	return slices.SortedFunc(maps.Values(t.classes), func(a, b *class) int { return cmp.Compare(a.name, b.name) }), nil
}

// typeOf returns the Python type for a Go type. field names the field that has it, such as "env/python.frame.Row".
func (t *translator) typeOf(of goType, d direction, field string) (string, error) {
	r, err := t.source.resolve(of)
	if err != nil {
		return "", err
	}
	return t.typeOfResolved(r, d, field)
}

func (t *translator) typeOfResolved(r resolved, d direction, field string) (string, error) {
	if given, ok := t.stub.types[r.name]; ok {
		delete(t.unused, r.name)
		return given, nil
	}
	if foreign, ok := foreignTypes[r.name]; ok {
		return d.plain(foreign), nil
	}
	if slices.Contains(r.methods, d.verb()+"JSON") {
		return "", fmt.Errorf("%s has the method %sJSON: give its Python type in messages.go", r.name, d.verb())
	}
	if slices.Contains(r.methods, d.verb()+"Text") {
		return "str", nil
	}
	switch e := r.expr.(type) {
	case nil:
		return "", fmt.Errorf("the JSON of %s is unknown", r.name)
	case *ast.Ident:
		return d.plain(basicTypes[e.Name]), nil
	case *ast.StarExpr:
		element, err := t.typeOf(r.inner(e.X), d, field)
		return nullable(element), err
	case *ast.ArrayType:
		return t.listOf(r, e, d, field)
	case *ast.MapType: // each key of JSON is a text, also that of a map[int]
		value, err := t.typeOf(r.inner(e.Value), d, field)
		return nullable(d.dict(value)), err
	case *ast.StructType:
		return t.classOf(r, message{cmp.Or(r.name, field), d})
	}
	return "", fmt.Errorf("the JSON of %s is unknown", types.ExprString(r.expr))
}

func (t *translator) listOf(r resolved, e *ast.ArrayType, d direction, field string) (string, error) {
	isSlice := e.Len == nil
	if name := types.ExprString(e.Elt); isSlice && (name == "byte" || name == "uint8") {
		return nullable("str"), nil // in base64
	}
	element, err := t.typeOf(r.inner(e.Elt), d, field)
	if isSlice {
		return nullable(d.list(element)), err
	}
	return d.list(element), err
}

func nullable(pythonType string) string {
	if pythonType == anyJSON || pythonType == "object" || strings.HasSuffix(pythonType, orNone) {
		return pythonType
	}
	return pythonType + orNone
}

// classOf adds the class for a struct, and returns its name.
func (t *translator) classOf(r resolved, origin message) (string, error) {
	name := t.stub.nameOf(origin)
	if other, ok := t.classes[name]; ok {
		if other.origin != origin {
			return "", fmt.Errorf("%s would name both %v and %v: give one of them a name in messages.go", name, other.origin, origin)
		}
		return name, nil
	}
	c := &class{name: name, origin: origin}
	t.classes[name] = c // before its keys, because a struct can contain itself
	keys, err := t.keysOf(r, origin)
	if err != nil {
		return "", err
	}
	c.keys, err = withoutHidden(keys)
	if err != nil {
		return "", fmt.Errorf("%s: %w", origin.goName, err)
	}
	return name, nil
}

// keysOf returns the keys of a struct, with the keys of the structs that it embeds.
func (t *translator) keysOf(r resolved, origin message) ([]key, error) {
	var keys []key
	for _, f := range r.expr.(*ast.StructType).Fields.List {
		tag := jsonTag(f)
		if tag == "-" {
			continue
		}
		names := f.Names
		if isEmbedded := len(names) == 0; isEmbedded {
			names = []*ast.Ident{ast.NewIdent(baseName(f.Type))}
			if tag == "" || tag[0] == ',' {
				embedded, err := t.embeddedKeys(r.inner(f.Type), origin.direction)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", origin.goName, err)
				}
				keys = append(keys, embedded...)
				continue
			}
		}
		for _, name := range names {
			if !name.IsExported() {
				continue
			}
			field := origin.goName + "." + name.Name
			k, err := t.keyOf(r.inner(f.Type), origin.direction, field, tag)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", field, err)
			}
			keys = append(keys, k)
		}
	}
	return keys, nil
}

func jsonTag(f *ast.Field) string {
	if f.Tag == nil {
		return ""
	}
	return reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json")
}

// embeddedKeys returns the keys that an embedded struct adds to the struct around it.
func (t *translator) embeddedKeys(of goType, d direction) ([]key, error) {
	pointer, isPointer := of.expr.(*ast.StarExpr)
	if isPointer {
		of = of.inner(pointer.X)
	}
	r, err := t.source.resolve(of)
	if err != nil {
		return nil, err
	}
	// The struct around it would inherit a method that writes or reads JSON.
	hasOwnJSON := slices.Contains(r.methods, d.verb()+"JSON") || slices.Contains(r.methods, d.verb()+"Text")
	if _, isStruct := r.expr.(*ast.StructType); !isStruct || hasOwnJSON {
		return nil, fmt.Errorf("the JSON of the embedded %s is unknown", types.ExprString(of.expr))
	}
	keys, err := t.keysOf(r, message{r.name, d})
	for i := range keys {
		keys[i].depth++
		keys[i].required = keys[i].required && !isPointer // a nil pointer adds no key
	}
	return keys, err
}

// keyOf returns the key for a field with its json tag.
func (t *translator) keyOf(of goType, d direction, field, tag string) (key, error) {
	options := strings.Split(tag, ",")
	_, goName := splitName(field)
	if d == goReads {
		goName = strings.ToLower(goName)
	}
	r, err := t.source.resolve(of)
	if err != nil {
		return key{}, err
	}
	omitted := false
	for _, option := range options[1:] {
		if option != "omitempty" && option != "omitzero" {
			return key{}, fmt.Errorf("the option %q of its json tag is unknown", option)
		}
		_, isStruct := r.expr.(*ast.StructType)
		omitted = omitted || option == "omitzero" || !isStruct // no struct counts as empty
	}
	k := key{name: cmp.Or(options[0], goName), required: d == goWrites && !omitted}
	delete(t.unused, field)
	if given, ok := t.stub.types[field]; ok {
		k.pythonType = given
		return k, nil
	}
	k.pythonType, err = t.typeOfResolved(r, d, field)
	omitsNil := d == goWrites && omitted && !t.pointsToNil(r)
	if omitsNil || slices.Contains(t.stub.neverNil, field) {
		k.pythonType = strings.TrimSuffix(k.pythonType, orNone)
	}
	return k, err
}

// pointsToNil reports whether a type is a pointer to something that can be nil. Go then writes null in spite of omitempty.
func (t *translator) pointsToNil(r resolved) bool {
	pointer, ok := r.expr.(*ast.StarExpr)
	if !ok {
		return false
	}
	target, _ := t.source.resolve(r.inner(pointer.X)) // the caller has resolved it before
	switch e := target.expr.(type) {
	case *ast.ArrayType:
		return e.Len == nil
	case *ast.MapType, *ast.StarExpr:
		return true
	}
	return false
}

// withoutHidden drops each key of an embedded struct that a field further outside has too, as encoding/json does.
func withoutHidden(keys []key) ([]key, error) {
	var shown []key
	for _, k := range keys {
		if slices.ContainsFunc(keys, func(other key) bool { return other.name == k.name && other.depth < k.depth }) {
			continue
		}
		if slices.ContainsFunc(shown, func(other key) bool { return other.name == k.name }) {
			return nil, fmt.Errorf("two fields have the key %q", k.name)
		}
		shown = append(shown, k)
	}
	return shown, nil
}
