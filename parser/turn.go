package parser

import (
	"slices"
	"strconv"
	"strings"

	"focus/internal/turn/content"
	"focus/rollout"
)

// blanks are the characters that may come between the parts of a call.
const blanks = " \t\r\n"

func trim(s string) string { return strings.Trim(s, blanks) }

// turn is the state of parsing one reply: a cursor, and what was found before it.
type turn struct {
	src string
	pos int
	// prompt is [Reply].Prompt. stop is the text of the stop token, if src lacks it.
	prompt, stop string
	// wasCut is true if the reply did not end by itself, and noCalls if it is read for a model without tools.
	wasCut, noCalls bool
	// body is where the text after the reasoning begins.
	body  int
	tools []rollout.ToolSchema
	// thinking is true if the text begins inside reasoning.
	thinking  bool
	reasoning string
	texts     []string
	attempts  []attempt
	schemas   map[string]*schema
	lenience
}

// attempt is a call and its position in the text.
type attempt struct {
	call     rollout.ToolCall
	from, to int
	// accepted are the leniencies that the call needed.
	accepted []Leniency
}

// newTurn returns a turn without the text of its stop token. The text stays if it is a
// marker of the dialect, because some models end a reply with the marker that closes a
// call.
func newTurn(r Reply, marks []string) *turn {
	text := r.Text
	if n := len(r.Tokens); r.Matched >= 0 && n > 0 && r.Tokens[n-1] == r.Matched {
		if end := spansOf(r).end(n - 2); !slices.Contains(marks, text[end:]) {
			text = text[:end]
		}
	}
	return &turn{
		src: r.Before + text, prompt: r.Prompt, stop: r.Text[len(text):], tools: r.Tools, thinking: r.Thinking,
		wasCut: r.Finish != rollout.FinishStop, noCalls: r.settings.noCalls,
	}
}

// rest returns the text after the cursor.
func (t *turn) rest() string { return t.src[t.pos:] }

func (t *turn) done() bool { return t.pos >= len(t.src) }

func (t *turn) skipBlanks() {
	for t.pos < len(t.src) && strings.IndexByte(blanks, t.src[t.pos]) >= 0 {
		t.pos++
	}
}

// take reads lit if it is next.
func (t *turn) take(lit string) bool {
	if !strings.HasPrefix(t.rest(), lit) {
		return false
	}
	t.pos += len(lit)
	return true
}

// expect reads lit and returns a fault if it is not next. what is the description for the
// model.
func (t *turn) expect(lit, what string) *fault {
	switch {
	case t.take(lit):
		return nil
	case strings.HasPrefix(lit, t.rest()):
		return t.cut()
	}
	return t.malformed(what + " is missing")
}

// text adds a part of the reply to the content.
func (t *turn) text(from, to int) {
	if s := t.part(from, to); s != "" {
		t.texts = append(t.texts, s)
	}
}

// lineBreaks are what chat templates put around reasoning and calls.
const lineBreaks = "\r\n"

// part returns a part of the reply without the line breaks that separate it from reasoning and calls. Other
// blanks stay, because they can be the indentation of code. A part of only blanks is a separator too.
func (t *turn) part(from, to int) string {
	s := t.src[from:to]
	if len(s) < len(t.src) && trim(s) == "" {
		return ""
	}
	if from > 0 {
		s = strings.TrimLeft(s, lineBreaks)
	}
	if to < len(t.src) {
		s = strings.TrimRight(s, lineBreaks)
	}
	return s
}

// content joins parts of r into the content of its message.
func (r *Reply) content(parts ...string) string {
	if r.KeepBlanks {
		return strings.Join(parts, "\n")
	}
	return content.Tidy(parts...)
}

// add adds complete calls with their positions.
func (t *turn) add(as ...attempt) {
	for i := range as {
		as[i].accepted = t.used
	}
	t.used = nil
	t.attempts = append(t.attempts, as...)
}

// number gives an id to every call without one.
func (t *turn) number() {
	var written map[string]bool
	for _, a := range t.attempts {
		if a.call.ID != "" {
			if written == nil {
				written = make(map[string]bool)
			}
			written[a.call.ID] = true
		}
	}
	next := 0
	for i := range t.attempts {
		c := &t.attempts[i].call
		for c.ID == "" {
			if id := "call_" + strconv.Itoa(next); !written[id] {
				c.ID = id
			}
			next++
		}
	}
}

// declared reports whether a tool with this name was declared.
func (t *turn) declared(name string) bool {
	for i := range t.tools {
		if t.tools[i].Name == name {
			return true
		}
	}
	return false
}
