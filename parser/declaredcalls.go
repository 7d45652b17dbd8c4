package parser

import (
	"slices"
	"strings"

	"focus/parser/internal/response"
	"focus/rollout"
)

// declaredCalls returns the calls in a region of a response template. All values on the way are the text of valid JSON.
func (t *turn) declaredCalls(g response.Region, body string) ([]rollout.ToolCall, *fault) {
	if f := t.textFault(body); f != nil {
		return nil, f
	}
	value, f := t.declaredValue(g.Field.Content, body)
	if f == nil && g.Field.Transform != nil {
		value, f = t.transformed(g, value)
	}
	if f != nil {
		return nil, f
	}
	items := []string{value}
	if value[0] == '[' {
		items = itemsOf(value)
	}
	var calls []rollout.ToolCall
	for _, item := range items {
		call, f := t.declaredCall(g.Field.Content, item)
		if f != nil {
			return nil, f
		}
		calls = append(calls, call)
	}
	return calls, nil
}

// declaredCall reads a call in the form of OpenAI's API, or only its function.
func (t *turn) declaredCall(c *response.Content, item string) (rollout.ToolCall, *fault) {
	outer := members(item)
	function, isWrapped := outer["function"]
	if !isWrapped {
		function = item
	}
	inner := turn{src: function, lenience: lenience{accept: t.accept}}
	call, f := inner.callObject(usualKeys)
	if f != nil {
		return call, f
	}
	t.used = append(t.used, inner.used...)
	if id := outer["id"]; strings.HasPrefix(id, `"`) {
		call.ID = unquote(id)
	}
	// With value_parser_by, the model itself has said which type each value has.
	if isWrapped && c.ByGroup == "" {
		call.Arguments = t.cast(call, c)
	}
	return call, nil
}

// transformed puts the content and the named groups of a region into the transform of its field.
func (t *turn) transformed(g response.Region, content string) (string, *fault) {
	scopes := []map[string]string{{"content": content}}
	if g.Field.TransformEach {
		if content[0] != '[' {
			return "", t.malformed("the calls are not a list")
		}
		scopes = nil
		for _, item := range itemsOf(content) {
			if item[0] != '{' {
				return "", t.malformed("a call is not an object")
			}
			scopes = append(scopes, members(item))
		}
	}
	var filled []string
	for _, scope := range scopes {
		for name, text := range g.Groups {
			if _, isTaken := scope[name]; !isTaken {
				scope[name] = string(quote(text))
			}
		}
		value, ok := fill(string(g.Field.Transform), scope)
		if !ok {
			return "", t.malformed("a call lacks its name or its arguments")
		}
		filled = append(filled, value)
	}
	if g.Field.TransformEach {
		return jsonList(filled), nil
	}
	return filled[0], nil
}

// fill replaces the placeholders in a shape. It returns false if one has no value.
func fill(shape string, scope map[string]string) (string, bool) {
	complete := true
	part := func(value string) string {
		filled, ok := fill(value, scope)
		complete = complete && ok
		return filled
	}
	switch shape[0] {
	case '{':
		var o object
		eachMember(shape, func(key, value string) { o.add(key, []byte(part(value))) })
		return string(o.json()), complete
	case '[':
		var items []string
		eachMember(shape, func(_, value string) { items = append(items, part(value)) })
		return jsonList(items), complete
	case '"':
		path := response.Path(unquote(shape))
		if path == nil {
			break
		}
		value := scope[path[0]]
		for _, key := range path[1:] {
			value = members(value)[key]
		}
		return value, value != ""
	}
	return shape, true
}

// eachMember visits the members of a valid object or list. The depth of a model's values is checked when they are read.
func eachMember(value string, visit member) {
	s := scanner{src: value, repeat: true, depth: -jsonDepth}
	s.value(visit)
}

// members returns the members of a value; none unless it is an object.
func members(value string) map[string]string {
	found := map[string]string{}
	if strings.HasPrefix(value, "{") {
		eachMember(value, func(key, v string) { found[key] = v })
	}
	return found
}

func itemsOf(value string) (items []string) {
	eachMember(value, func(_, v string) { items = append(items, v) })
	return items
}

func jsonList(items []string) string { return "[" + strings.Join(items, ", ") + "]" }

// cast gives the arguments that are strings the types of their schemas, as transformers does.
func (t *turn) cast(call rollout.ToolCall, c *response.Content) []byte {
	s := t.schemaOf(call.Name)
	hasTypes := c.Kind == response.JSON || c.Kind == response.CallList
	var o object
	changed := false
	eachMember(string(call.Arguments), func(key, value string) {
		typed := value
		if property, ok := s.Properties[key]; ok {
			types := typeNames(string(property))
			// Where the syntax tells strings from numbers, a string that the schema allows is meant as one.
			if !hasTypes || !slices.Contains(types, "string") {
				typed = castValue(value, types)
			}
		}
		changed = changed || typed != value
		o.add(key, []byte(typed))
	})
	if !changed {
		return call.Arguments
	}
	return o.json()
}

// typeNames returns the types of a schema in the order in which they are tried.
func typeNames(schema string) (names []string) {
	keys := members(schema)
	for _, name := range append(itemsOf(keys["type"]), keys["type"]) {
		if strings.HasPrefix(name, `"`) {
			names = append(names, unquote(name))
		}
	}
	for _, choice := range slices.Concat(itemsOf(keys["anyOf"]), itemsOf(keys["oneOf"])) {
		names = append(names, typeNames(choice)...)
	}
	if keys["nullable"] == "true" {
		names = append(names, "null")
	}
	return names
}

// castValue casts a string, or the strings that merge_duplicates has collected in a list.
func castValue(value string, types []string) string {
	if value[0] != '[' || len(types) == 0 || slices.Contains(types, "array") {
		return castString(value, types)
	}
	items := itemsOf(value)
	for i, item := range items {
		items[i] = castString(item, types)
	}
	return jsonList(items)
}

// castString returns a string as the first of the types that fits it. Any other value stays as it is.
func castString(value string, types []string) string {
	if value[0] != '"' {
		return value
	}
	raw := unquote(value)
	word := response.Strip(raw)
	lower := strings.ToLower(word)
	number, isNumber := pythonNumber(raw)
	for _, name := range types {
		switch {
		case name == "integer" && isNumber && integral(number):
			return wholeNumber(number)
		case name == "number" && isNumber:
			return number
		case name == "boolean" && (lower == "true" || lower == "1"):
			return "true"
		case name == "boolean" && (lower == "false" || lower == "0"):
			return "false"
		case name == "null" && (word == "null" || word == "None"):
			return "null"
		case name == "object" && strings.HasPrefix(word, "{") && wholeJSON(trim(raw)),
			name == "array" && strings.HasPrefix(word, "[") && wholeJSON(trim(raw)):
			return word
		}
	}
	return value
}
