package parser

import "strings"

// A tag of Kimi K3 has three markers around a name and its attributes.
const (
	k3Open  = "<|open|>"
	k3Close = "<|close|>"
	k3Sep   = "<|sep|>"

	k3ResponseEnd = k3Close + "response" + k3Sep
)

// kimiK3 parses messages with channels for reasoning, the response and tools. Each
// argument has its type.
func kimiK3() Parser {
	return &dialect{
		think: Reasoning{Open: k3Open + "think" + k3Sep, Close: k3Close + "think" + k3Sep},
		open:  newMarkers([]string{k3Open + "tools" + k3Sep}),
		read:  (*turn).k3Channels,
		helps: []Leniency{CompleteCalls},
	}
}

// k3Channels reads the channels after the reasoning.
func (t *turn) k3Channels() *fault {
	const (
		response = k3Open + "response" + k3Sep
		tools    = k3Open + "tools" + k3Sep
		end      = k3Close + "message" + k3Sep
	)
	channels := []string{response, tools}
	if t.k3BeginsInResponse() {
		if f := t.k3Response(); f != nil {
			return f
		}
		channels = []string{tools}
	}
	for _, channel := range channels {
		t.skipBlanks()
		from := t.pos
		if !t.take(channel) {
			continue
		}
		var f *fault
		if channel == response {
			f = t.k3Response()
		} else if f = t.k3Tools(); f != nil {
			f = f.since(max(f.from, from))
		}
		if f != nil {
			return f
		}
	}
	t.skipBlanks()
	from := t.pos
	t.take(end)
	t.skipBlanks()
	if t.done() {
		return nil
	}
	for _, tag := range []string{response, tools, end} {
		if isBeginning(t.src[from:], tag) {
			t.pos = from
			return t.cut()
		}
	}
	return t.malformed("there is text between the channels of the message").since(from)
}

// k3BeginsInResponse reports whether the prompt has opened the response, as it does if thinking is off.
func (t *turn) k3BeginsInResponse() bool {
	if t.thinking || t.pos > 0 {
		return false
	}
	text := strings.TrimLeft(t.src, blanks)
	if strings.HasPrefix(text, k3Open) || strings.HasPrefix(k3Open, text) {
		return false
	}
	return t.wasCut || strings.Contains(text, k3ResponseEnd)
}

// k3Response reads the text for the user.
func (t *turn) k3Response() *fault {
	i := strings.Index(t.rest(), k3ResponseEnd)
	if i < 0 {
		n := cutMarker(t.rest(), []string{k3ResponseEnd})
		t.text(t.pos, len(t.src)-n)
		t.pos = len(t.src)
		return t.cut()
	}
	t.text(t.pos, t.pos+i)
	t.pos += i + len(k3ResponseEnd)
	return nil
}

// k3Tools reads the calls. Each call has a closing tag, so complete calls are kept even
// if the channel does not end.
func (t *turn) k3Tools() *fault {
	const closing = k3Close + "tools" + k3Sep
	for n := 0; ; n++ {
		t.skipBlanks()
		if n > 0 && t.take(closing) {
			return nil
		}
		if n > 0 && isBeginning(t.rest(), closing) {
			return t.cut()
		}
		a := attempt{from: t.pos}
		if f := t.k3Call(&a); f != nil {
			return t.skip(f.since(a.from), closing, nil)
		}
		a.to = t.pos
		t.add(a)
	}
}

func (t *turn) k3Call(a *attempt) *fault {
	args := tagged{
		keyOpen:    k3Open + "argument ",
		valueClose: k3Close + "argument" + k3Sep,
		callOpen:   k3Open + "call ",
		callClose:  k3Close + "call" + k3Sep,
		block:      k3Close + "tools" + k3Sep,
	}
	tag, f := t.k3Tag("call", "tool", "index")
	if f != nil {
		return f
	}
	if a.call.Name = tag["tool"]; a.call.Name == "" {
		return t.malformed("a call names no tool")
	}
	var o object
	for {
		t.skipBlanks()
		if t.take(args.callClose) {
			a.call.Arguments = o.json()
			return nil
		}
		if isBeginning(t.rest(), args.callClose) {
			return t.cut()
		}
		tag, f := t.k3Tag("argument", "key", "type")
		if f != nil {
			return f
		}
		key, hasKey := tag["key"]
		kind, hasType := tag["type"]
		if !hasKey || !hasType {
			return t.malformed("an argument needs a key and a type")
		}
		text, f := args.value(t, &schema{})
		if f != nil {
			return f
		}
		how := asJSON
		if kind == "string" {
			how = asText
		}
		v, f := t.typedAs(how, text, nil)
		if f != nil {
			return f
		}
		if !o.add(key, v) && !t.lenient(DuplicateKeys) {
			return t.malformed("an argument occurs twice in one call")
		}
	}
}

// k3Tag reads an opening tag with the attributes in known.
func (t *turn) k3Tag(name string, known ...string) (map[string]string, *fault) {
	if f := t.expect(k3Open+name, "the tag of a call or of an argument"); f != nil {
		return nil, f
	}
	attrs := make(map[string]string)
	for {
		if t.take(k3Sep) {
			return attrs, nil
		}
		if isBeginning(t.rest(), k3Sep) {
			return nil, t.cut()
		}
		if f := t.expect(" ", "a blank before an attribute"); f != nil {
			return nil, f
		}
		var key string
		for _, k := range known {
			if t.take(k + `="`) {
				key = k
				break
			}
			if isBeginning(t.rest(), k+`="`) {
				return nil, t.cut()
			}
		}
		if _, twice := attrs[key]; key == "" || twice {
			return nil, t.malformed("a tag has an attribute that it should not have")
		}
		v, _, ok := strings.Cut(t.rest(), `"`)
		if !ok {
			return nil, t.cut()
		}
		if strings.ContainsAny(v, "<>\n") {
			return nil, t.malformed("an attribute is not closed")
		}
		t.pos += len(v) + 1
		attrs[key] = k3Unescape.Replace(v)
	}
}

// k3Unescape decodes the two escapes that attributes can have.
var k3Unescape = strings.NewReplacer("&quot;", `"`, "&amp;", "&")
