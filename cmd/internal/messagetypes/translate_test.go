package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/messagetypes/testdata/fixture"
	"focus/internal/turn/outline"
	"focus/rollout"
)

const fixtures = "cmd/internal/messagetypes/testdata/fixture."

// classes has the classes of a stub by their names.
type classes map[string]*class

func classesOf(t *testing.T, s stub) classes {
	all, err := translate(newSource(repository), s)
	require.NoError(t, err)
	byName := classes{}
	for _, c := range all {
		byName[c.name] = c
	}
	return byName
}

// stubOf returns a stub whose class Root is a Go struct.
func stubOf(goName string, d direction) stub {
	return stub{messages: map[string]message{"Root": {goName, d}}}
}

// fill sets each field that JSON can see. Each number is 1, each text is "x", and each list or map has one element.
func fill(v reflect.Value) {
	switch {
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes([]byte(`"x"`))
	case v.Type() == reflect.TypeFor[[]byte]():
		v.SetBytes([]byte("x"))
	case v.CanInt():
		v.SetInt(1)
	case v.CanUint():
		v.SetUint(1)
	case v.CanFloat():
		v.SetFloat(1.5)
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.Kind() == reflect.Interface:
		v.Set(reflect.ValueOf("x"))
	default:
		fillParts(v)
	}
}

func fillParts(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Array:
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	default:
		for i := range v.NumField() {
			if f := v.Type().Field(i); (f.IsExported() || f.Anonymous) && f.Tag.Get("json") != "-" {
				fill(v.Field(i))
			}
		}
	}
}

// written returns what Python reads when Go has written a value.
func written(t *testing.T, value any) any {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	var read any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	require.NoError(t, decoder.Decode(&read))
	return read
}

// elementOf splits a type such as list[int] or dict[str, int] into its container and its element.
func elementOf(pythonType string) (container, element string) {
	container, element, _ = strings.Cut(strings.TrimSuffix(pythonType, "]"), "[")
	return container, strings.TrimPrefix(element, "str, ")
}

// check asserts that a JSON value has a Python type. keysOf returns exactly the keys that an object of a class must have.
func (all classes) check(t *testing.T, path string, value any, pythonType string, keysOf func(*class) []string) {
	pythonType, canBeNone := strings.CutSuffix(pythonType, orNone)
	container, element := elementOf(pythonType)
	if pythonType == anyJSON {
		return
	}
	switch value := value.(type) {
	case nil:
		assert.True(t, canBeNone, "%s is null, and has the type %s", path, pythonType)
	case string:
		assert.Equal(t, "str", pythonType, path)
	case bool:
		assert.Equal(t, "bool", pythonType, path)
	case json.Number:
		isWhole := !strings.Contains(value.String(), ".")
		assert.True(t, pythonType == "float" || isWhole && pythonType == "int", "%s is %s, and has the type %s", path, value, pythonType)
	case []any:
		require.Equal(t, "list", container, path)
		for _, item := range value {
			all.check(t, path+"[]", item, element, keysOf)
		}
	case map[string]any:
		if container != "dict" {
			all.checkObject(t, path, value, all[pythonType], keysOf)
			return
		}
		for _, item := range value {
			all.check(t, path+"[]", item, element, keysOf)
		}
	}
}

func (all classes) checkObject(t *testing.T, path string, object map[string]any, c *class, keysOf func(*class) []string) {
	require.NotNil(t, c, "%s is an object, and has no class", path)
	assert.ElementsMatch(t, keysOf(c), slices.Collect(maps.Keys(object)), "the keys of %s", path)
	for _, k := range c.keys {
		if value, ok := object[k.name]; ok {
			all.check(t, path+"."+k.name, value, k.pythonType, keysOf)
		}
	}
}

func allKeys(c *class) (names []string) {
	for _, k := range c.keys {
		names = append(names, k.name)
	}
	return names
}

func requiredKeys(c *class) (names []string) {
	for _, k := range c.keys {
		if k.required {
			names = append(names, k.name)
		}
	}
	return names
}

func TestTheTypesFitWhatGoWrites(t *testing.T) {
	for goName, value := range map[string]any{
		fixtures + "Message":          &fixture.Message{},
		"rollout.Message":             &rollout.Message{},
		"rollout.ScoreResult":         &rollout.ScoreResult{},
		"internal/turn/outline.Ended": &outline.Ended{},
	} {
		t.Run(goName, func(t *testing.T) {
			all := classesOf(t, stubOf(goName, goWrites))
			zero := written(t, value).(map[string]any)
			all.check(t, "zero", zero, "Root", requiredKeys)
			for _, k := range all["Root"].keys {
				got, isWritten := zero[k.name]
				if strings.HasSuffix(k.pythonType, orNone) {
					assert.True(t, isWritten && got == nil, "%s can be None, but Go never writes null for it", k.name)
				}
			}
			fill(reflect.ValueOf(value).Elem())
			all.check(t, "filled", written(t, value), "Root", allKeys)
		})
	}
}

func TestAPointerToANilSliceIsNoneInSpiteOfOmitempty(t *testing.T) {
	all := classesOf(t, stubOf(fixtures+"PointerToNil", goWrites))
	all.check(t, "value", written(t, fixture.PointerToNil{List: new([]string)}), "Root", allKeys)
}

// example returns a value of a Python type that Go reads, with the numbers and texts of [fill].
func (all classes) example(pythonType string) any {
	pythonType = strings.TrimSuffix(pythonType, orNone)
	switch container, element := elementOf(pythonType); container {
	case "Sequence":
		return []any{all.example(element)}
	case "Mapping":
		return map[string]any{"1": all.example(element)}
	}
	if c := all[pythonType]; c != nil {
		object := map[string]any{}
		for _, k := range c.keys {
			object[k.name] = all.example(k.pythonType)
		}
		return object
	}
	return map[string]any{"str": "x", "object": "x", "int": 1, "float": 1.5, "bool": true}[pythonType]
}

func TestGoReadsEachKeyOfTheTypes(t *testing.T) {
	all := classesOf(t, stubOf(fixtures+"Message", goReads))
	assert.Empty(t, requiredKeys(all["Root"]))
	object := all.example("Root").(map[string]any)
	object["bytes"] = "eA==" // "x" in base64
	text, err := json.Marshal(object)
	require.NoError(t, err)
	var got, want fixture.Message
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	require.NoError(t, decoder.Decode(&got), "%s", text)

	fill(reflect.ValueOf(&want).Elem())
	want.OptionalMap["1"] = want.OptionalMap["x"]
	delete(want.OptionalMap, "x")
	assert.Equal(t, written(t, want), written(t, got))
}

func TestWhatIsUnknownIsAnError(t *testing.T) {
	for name, want := range map[string]string{
		"WithChannel":   "WithChannel.C: the JSON of chan int is unknown",
		"WithInterface": "WithInterface.E: the JSON of interface{Error() string} is unknown",
		"WithForeign":   "WithForeign.M: the JSON of time.Month is unknown",
		"WithMarshaler": "custom has the method MarshalJSON",
		"WithInherited": "the JSON of the embedded custom is unknown",
		"WithOption":    `the option "string" of its json tag is unknown`,
		"WithTwins":     `two fields have the key "name"`,
		"Missing":       "Missing is unknown",
	} {
		_, err := translate(newSource(repository), stubOf(fixtures+name, goWrites))
		assert.ErrorContains(t, err, want, name)
	}
}

func TestTheTablesOfAStubChangeTypesAndMustBeUsed(t *testing.T) {
	s := stubOf(fixtures+"WithMarshaler", goWrites)
	s.types = map[string]string{fixtures + "custom": "int"}
	assert.Equal(t, "int", classesOf(t, s)["Root"].keys[0].pythonType)

	s.neverNil = []string{fixtures + "WithMarshaler.Renamed"}
	_, err := translate(newSource(repository), s)
	assert.ErrorContains(t, err, "WithMarshaler.Renamed], which no message has")
}

func TestTwoStructsCannotShareAClass(t *testing.T) {
	s := stubOf(fixtures+"Message", goWrites)
	s.messages["Inner"] = message{"rollout.ToolCall", goWrites}
	_, err := translate(newSource(repository), s)
	assert.ErrorContains(t, err, "Inner would name both")
}
