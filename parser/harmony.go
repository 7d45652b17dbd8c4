package parser

import "strings"

// The markers of gpt-oss.
const (
	hStart     = "<|start|>"
	hEnd       = "<|end|>"
	hMessage   = "<|message|>"
	hChannel   = "<|channel|>"
	hConstrain = "<|constrain|>"
	hCall      = "<|call|>"
	hReturn    = "<|return|>"
)

var hMarkers = newMarkers([]string{hStart, hEnd, hMessage, hChannel, hConstrain, hCall, hReturn})

// harmony parses the messages of gpt-oss. A reply begins right after the role in the
// message header. The channel and the recipient say what a message is for. A call ends
// the reply, so a reply has at most one.
func harmony() Parser {
	thought := Reasoning{Open: hChannel + "analysis", Close: hChannel + "final" + hMessage}
	return &dialect{thought: thought, open: newMarkers(), read: func(t *turn) *fault {
		h := &harmonyTurn{turn: t}
		f := h.messages()
		t.reasoning = strings.Join(h.thoughts, "\n")
		return f
	}}
}

// harmonyTurn is a turn with the reasoning of all its messages.
type harmonyTurn struct {
	*turn
	thoughts []string
}

// messages parses the turn to its end.
func (h *harmonyTurn) messages() *fault {
	if h.thinking {
		if more, f := h.body(hHeader{channel: "analysis"}); f != nil || !more {
			return f
		}
	}
	for first := true; ; first = false {
		from := h.pos
		if first && !h.thinking && h.done() {
			return nil
		}
		m, f := h.header()
		if f != nil {
			return f.since(from)
		}
		if m.recipient != "" {
			return h.call(m, from)
		}
		more, f := h.body(m)
		if f != nil || !more {
			return f
		}
	}
}

// hHeader is the header of a message.
type hHeader struct{ channel, recipient string }

// header reads the recipient and the channel, in any order. It ignores the content type.
func (h *harmonyTurn) header() (hHeader, *fault) {
	var m hHeader
	at, mark := hMarkers.find(h.src, h.pos)
	if at < 0 {
		return m, h.unmarked()
	}
	if f := h.words(h.src[h.pos:at], &m, false); f != nil {
		return m, f
	}
	h.pos = at
	if mark != hChannel {
		return m, h.malformed("a message begins with its channel")
	}
	h.pos += len(mark)
	at, mark = hMarkers.find(h.src, h.pos)
	if at < 0 {
		return m, h.cut()
	}
	if f := h.words(h.src[h.pos:at], &m, true); f != nil {
		return m, f
	}
	h.pos = at
	if mark == hConstrain {
		h.pos += len(mark)
		if at, mark = hMarkers.find(h.src, h.pos); at < 0 {
			return m, h.cut()
		}
		h.pos = at
	}
	if mark != hMessage {
		return m, h.malformed("a message's header ends with the message marker")
	}
	h.pos += len(mark)
	return m, nil
}

// unmarked returns the fault for text without a marker where a header should be.
func (h *harmonyTurn) unmarked() *fault {
	rest := trim(h.rest())
	if rest == "" || strings.HasPrefix(hChannel, rest) || strings.HasPrefix(rest, "to=") {
		return h.cut()
	}
	return h.malformed("a message begins with its channel")
}

// words reads the words in one part of a header.
func (h *harmonyTurn) words(s string, m *hHeader, channel bool) *fault {
	for w := range strings.FieldsSeq(s) {
		to, isRecipient := strings.CutPrefix(w, "to=")
		switch {
		case isRecipient && m.recipient == "" && to != "":
			m.recipient = to
		case channel && m.channel == "":
			m.channel = w
		case channel && !isRecipient:
			// A content type: json, code.
		default:
			return h.malformed("a message's header holds a word out of its place")
		}
	}
	if channel && m.channel == "" {
		return h.malformed("a message names no channel")
	}
	return nil
}

// call reads the arguments of a call. Nothing may follow them.
func (h *harmonyTurn) call(m hHeader, from int) *fault {
	name, ok := strings.CutPrefix(m.recipient, "functions.")
	if !ok || name == "" || strings.ContainsAny(name, notInNames) {
		return h.malformed("a call is addressed to functions. and the name of a tool").since(from)
	}
	a := attempt{from: from}
	a.call.Name = name
	h.skipBlanks()
	if h.done() || strings.HasPrefix(h.rest(), hCall) {
		a.call.Arguments = []byte("{}")
	} else {
		var f *fault
		if a.call.Arguments, f = h.bareArguments(); f != nil {
			return f.since(from)
		}
	}
	h.skipBlanks()
	h.take(hCall)
	a.to = h.pos
	h.skipBlanks()
	if !h.done() {
		return h.malformed("there is text after the arguments").since(from)
	}
	h.add(a)
	return nil
}

// body reads a message without a recipient, which is reasoning or text for the user.
func (h *harmonyTurn) body(m hHeader) (more bool, f *fault) {
	thought := m.channel == "analysis"
	from := h.pos
	at, mark := hMarkers.find(h.src, from)
	if at >= 0 && mark != hEnd && (mark != hReturn || thought) {
		f := h.malformed("a message is not closed before the next begins").since(at)
		f.to = at + len(mark)
		h.pos = at
		if !thought {
			h.text(from, at)
		}
		return false, f
	}
	end := at
	if at < 0 {
		end = len(h.src)
	}
	h.pos = min(end+len(mark), len(h.src))
	if !thought {
		h.text(from, end)
	} else {
		h.thoughts = append(h.thoughts, trim(h.src[from:end]))
		h.turn.body = h.pos
	}
	switch {
	case at < 0 && thought:
		f := h.cut()
		f.reason = "the reply ends inside its reasoning"
		return false, f
	case mark == hEnd:
		return true, h.next()
	case !h.done():
		return false, h.malformed("there is text after the end of the reply")
	}
	return false, nil
}

// next reads the role of the next message.
func (h *harmonyTurn) next() *fault {
	h.skipBlanks()
	for _, lit := range []string{hStart, "assistant"} {
		if f := h.expect(lit, "the header of the next message"); f != nil {
			return f
		}
	}
	return nil
}
