package parser

import (
	"slices"
	"strings"

	"focus/parser/internal/response"
	"focus/rollout"
)

// declaredCalls parses the tool calls in a region of a reply, by the response template. All intermediate values are
// texts of valid JSON.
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

// declaredCall parses one tool call from JSON. The JSON has the form of OpenAI's API, or is only its member "function".
func (t *turn) declaredCall(c *response.Content, item string) (rollout.ToolCall, *fault) {
	outer := members(item)
	function, isWrapped := outer["function"]
	if !isWrapped {
		function = item
	}
	inner := turn{src: function, accept: t.accept}
	call, f := inner.callObject(usualKeys)
	if f != nil {
		return call, f
	}
	t.used = append(t.used, inner.used...)
	if id := outer["id"]; strings.HasPrefix(id, `"`) {
		call.ID = unquote(id)
	}
	// Arguments are cast to the types of their schema, except with value_parser_by. There the model itself has said
	// which type each value has.
	if isWrapped && c.ByGroup == "" {
		call.Arguments = t.cast(call, c)
	}
	return call, nil
}

// transformed builds the JSON of a region's tool calls. It fills the region's content and named groups into the
// placeholders of its field's transform.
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

// fill replaces the placeholders in the JSON of a transform by their values. It returns false if one has no value.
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

// eachMember calls visit for each member of a valid JSON object or list. It does not check the depth, because a model's
// values are checked when they are read.
func eachMember(value string, visit member) {
	s := scanner{src: value, repeat: true, depth: -jsonDepth}
	s.value(visit)
}

// members returns the members of a JSON object by their keys. Any other JSON value has none.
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

// cast converts the string arguments of a tool call to the types that the tool's schema names, as transformers does.
func (t *turn) cast(call rollout.ToolCall, c *response.Content) []byte {
	s := t.schemaOf(call.Name)
	hasTypes := c.Kind == response.JSON || c.Kind == response.CallList
	var o object
	changed := false
	eachMember(string(call.Arguments), func(key, value string) {
		typed := value
		if property, ok := s.Properties[key]; ok {
			types := typeNames(string(property))
			// If the call's syntax tells strings from numbers, as JSON does, a string stays a string wherever the
			// schema allows one.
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

// typeNames returns the types that a JSON schema allows, in the order in which a cast tries them.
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

// castValue converts a JSON string to one of the given types. It also converts each string of a list that
// merge_duplicates has collected.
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

// castString converts a JSON string to the first of the given types that its text fits. Any other value stays as it is.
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
