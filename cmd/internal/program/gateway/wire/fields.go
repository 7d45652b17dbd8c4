package wire

import (
	"maps"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
)

// effect is what focus does with a field of a request. The tables that give each field its effect are in
// fieldtables.go.
type effect int

const (
	// isFollowed means that focus does with the field what the real API does.
	isFollowed effect = iota
	// isHarmless means that focus ignores the field, which changes nothing that the program or the model could rely on.
	isHarmless
	// isCounted means that focus ignores the field, and lists it in [Request.Ignored].
	isCounted
	// isCountedUntilFull is like isCounted, but the request is refused if its prompt is too long. See
	// [Request.Shortening].
	isCountedUntilFull
	// isPicture marks a picture. It is followed if the model takes pictures, and is otherwise treated like isMedia.
	isPicture
	// isMedia marks a sound, a video or a file. It is left out and counted if a tool has returned it, and is otherwise
	// refused.
	isMedia
	// isRefused means that a request with the field gets an error.
	isRefused
)

// rule says what focus does with some keys of an object, some kinds of objects, or some strings.
type rule struct {
	// names has words of these forms:
	//
	//	top_k        a key
	//	top_p=1      a key, with the JSON value that asks for nothing, as null and [] do for every key
	//	<function>   a kind of object; <> is an object that names no kind, and <*> one of any other kind
	//	'auto'       a string
	names  string
	effect effect
	// reason says why the field is harmless or counted, or what to do if it is refused.
	reason string
	// inner has the rules for what lies inside: the value of a key, each element if that value is a list, or the
	// further keys of a kind of object. If inner is nil, nothing inside is checked.
	inner *table
}

// table has the rules for one place in a request's body, by key, by kind of object and by string.
type table struct {
	// kindKey is the key that has the kind of an object.
	kindKey string
	// keys has the rules for the keys that objects of any kind may have, kinds the rules for each kind of object, and
	// values the rules for strings.
	keys, kinds, values map[string]entry
}

// entry is the rule for one name in a [table]. defaultValue is the JSON value of a key that asks for nothing, or empty.
type entry struct {
	rule
	defaultValue string
}

func followed(names string, inner ...rule) rule {
	if len(inner) == 0 {
		return rule{names: names}
	}
	return rule{names: names, inner: newTable(inner...)}
}

func harmless(reason, names string) rule {
	return rule{names: names, effect: isHarmless, reason: reason}
}
func counted(reason, names string) rule { return rule{names: names, effect: isCounted, reason: reason} }
func refused(reason, names string) rule { return rule{names: names, effect: isRefused, reason: reason} }

func countedUntilFull(names string) rule {
	return rule{names: names, effect: isCountedUntilFull, reason: "focus does not shorten a prompt"}
}

func media(names string) rule {
	return rule{names: names, effect: isMedia, reason: "the model is shown only text and images"}
}

func pictureBlock(names string, inner ...rule) rule {
	return rule{names: names, effect: isPicture, reason: "this model is shown only text", inner: newTable(inner...)}
}

// byRole returns the rule for a list of objects whose kind is in the key "role", and not in "type".
func (r rule) byRole() rule {
	r.inner.kindKey = "role"
	return r
}

// newTable returns a table with these rules. If two rules have the same name, the later one counts.
func newTable(rules ...rule) *table {
	t := &table{kindKey: "type", keys: map[string]entry{}, kinds: map[string]entry{}, values: map[string]entry{}}
	for _, r := range rules {
		for name := range strings.FieldsSeq(r.names) {
			switch name[0] {
			case '<':
				t.kinds[strings.Trim(name, "<>")] = entry{rule: r}
			case '\'':
				t.values[strings.Trim(name, "'")] = entry{rule: r}
			default:
				key, defaultValue, _ := strings.Cut(name, "=")
				t.keys[key] = entry{r, defaultValue}
			}
		}
	}
	return t
}

// unknown is the entry for a name that no table lists. It refuses the request.
var unknown = entry{rule: refused("focus does not know it", "")}

// findEntry returns the entry for a name from the first list that has one, or [unknown].
func findEntry(name string, lists ...map[string]entry) entry {
	for _, list := range lists {
		if e, ok := list[name]; ok {
			return e
		}
	}
	return unknown
}

// kind returns the entry for a kind of object. Anthropic adds a date to the kinds of its tools, as in bash_20250124.
func (t *table) kind(name string) entry {
	for _, key := range []string{name, strings.TrimRight(name, "_0123456789"), "*"} {
		if e, ok := t.kinds[key]; ok {
			return e
		}
	}
	return unknown
}

// asksNothing reports whether a value of a key means the same as its absence.
func (e entry) asksNothing(v gjson.Result) bool {
	if v.Type == gjson.Null || v.Raw == "[]" {
		return true
	}
	if e.defaultValue == "" {
		return false
	}
	if v.Type == gjson.Number {
		want := gjson.Parse(e.defaultValue)
		return want.Type == gjson.Number && want.Num == v.Num // Python writes 1 as 1.0
	}
	return v.Raw == e.defaultValue
}

// fieldCheck walks through the body of a request, and applies the rule from the tables to each field.
type fieldCheck struct {
	*parser
	// path has the keys from the top of the body to the value that is being checked.
	path []string
	// element is the message or item that is being checked, in a list at the top of the body. previous is the element
	// before it.
	element, previous gjson.Result
}

// checkFields counts or refuses each field of a body that focus does not follow.
func (p *parser) checkFields(top fields) {
	c := &fieldCheck{parser: p}
	// The keys are sorted, so that the same request gets the same error.
	for _, key := range slices.Sorted(maps.Keys(top)) {
		c.previous = gjson.Result{}
		v := top[key]
		if v.IsArray() {
			v.Raw = withoutLongStrings(v.Raw)
		}
		c.key(key, findEntry(key, tables[p.API].keys), v)
	}
}

// withoutLongStrings replaces each string in valid JSON that is too long to be a name. Most bytes of a request are
// such texts, and gjson would read and unescape them at each level.
func withoutLongStrings(text string) string {
	var out strings.Builder
	for {
		open := strings.IndexByte(text, '"')
		if open < 0 {
			out.WriteString(text)
			return out.String()
		}
		end := open + stringLength(text[open:])
		if end-open > 2*maxNameLength {
			out.WriteString(text[:open])
			out.WriteString(`"..."`)
		} else {
			out.WriteString(text[:end])
		}
		text = text[end:]
	}
}

// stringLength returns the length of the JSON string that text begins with, with its quotes.
func stringLength(text string) int {
	for end := 1; ; end++ {
		end += strings.IndexByte(text[end:], '"')
		// A quote behind an odd number of backslashes is escaped.
		backslashes := end - len(strings.TrimRight(text[:end], `\`))
		if backslashes%2 == 0 {
			return end + 1
		}
	}
}

// key checks one key of an object.
func (c *fieldCheck) key(name string, e entry, v gjson.Result) {
	if e.asksNothing(v) {
		return
	}
	c.apply(name, e)
	if e.inner != nil {
		c.path = append(c.path, name)
		c.value(e.inner, v)
		c.path = c.path[:len(c.path)-1]
	}
}

// value checks a value, or each element of a list. A value of a wrong type is left to the code that reads it.
func (c *fieldCheck) value(t *table, v gjson.Result) {
	if !v.IsArray() {
		c.single(t, v)
		return
	}
	atTop := len(c.path) == 1
	v.ForEach(func(_, element gjson.Result) bool {
		if atTop {
			c.element = element
		}
		c.single(t, element)
		if atTop {
			c.previous = element
		}
		return c.err == nil
	})
}

// single checks one string or object against a table.
func (c *fieldCheck) single(t *table, v gjson.Result) {
	if v.Type == gjson.String && len(t.values) > 0 {
		c.apply(v.Str, findEntry(v.Str, t.values))
	}
	if !v.IsObject() {
		return
	}
	hasKinds := len(t.kinds) > 0
	var ofKind map[string]entry
	if hasKinds {
		kind := v.Get(t.kindKey).Str
		e := t.kind(kind)
		if e.effect == isMedia && isTextDocument(v.Get("source")) {
			return
		}
		if e.effect == isPicture {
			e.effect = isMedia
			if c.showsPictures() {
				e.effect = isFollowed
			}
		}
		if kind == "" && e.effect != isFollowed {
			kind = t.kindKey
			e.reason = "it is missing"
		}
		c.apply(kind, e)
		if e.effect != isFollowed {
			return
		}
		if e.inner != nil {
			ofKind = e.inner.keys
		}
	}
	v.ForEach(func(key, value gjson.Result) bool {
		if !hasKinds || key.Str != t.kindKey {
			c.key(key.Str, findEntry(key.Str, ofKind, t.keys), value)
		}
		return c.err == nil
	})
}

// apply counts or refuses a key, a kind of object or a string at the current path, as its entry says. last is its name.
func (c *fieldCheck) apply(last string, e entry) {
	if e.effect == isFollowed || e.effect == isHarmless || c.err != nil {
		return
	}
	name := printableName(strings.Join(append(c.path, last), "."))
	if e.effect == isMedia {
		name = mediaName(last)
	}
	switch {
	case e.effect == isCounted || slices.Contains(c.ignoredFields, name):
		c.ignore(name)
	case e.effect == isCountedUntilFull:
		c.ignore(name)
		c.Shortening = name
	case e.effect == isMedia && c.comesFromTool():
		// The rollout can go on without the media of a tool: the model has chosen that tool, reads a note that the
		// picture is missing, and can take another way. Media of the task are refused, because no reply can make up for
		// them.
		c.ignore(name)
	default:
		c.err = Unsupported(name, e.reason)
	}
}

// comesFromTool reports whether the current message is the result of a tool, or follows one. A result in Chat
// Completions can hold only text, so pi 1.10.0 sends the pictures of its tools in the next user message.
func (c *fieldCheck) comesFromTool() bool { return holdsResult(c.element) || holdsResult(c.previous) }

// holdsResult reports whether a message or an item of any API has the result of a call.
func holdsResult(m gjson.Result) bool {
	return m.Get("role").Str == "tool" || strings.HasSuffix(m.Get("type").Str, "_call_output") ||
		m.Get(`content.#(type=="tool_result")`).Exists()
}

// isTextDocument reports whether the source of a document of Messages is plain text, which the model can read.
func isTextDocument(source gjson.Result) bool { return source.Get("type").Str == "text" }

// mediaName returns one name for a kind of media, whichever API it comes from. For example, image_url, input_image and
// image all become image.
func mediaName(kind string) string {
	return printableName(strings.TrimSuffix(strings.TrimPrefix(kind, "input_"), "_url"))
}
