package tally

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"focus/parser"
	"focus/rollout"
)

// A parser that does not fit the model reads none of its calls, and one that fits reads nearly
// all.
const (
	// enoughCalls is the number of replies with a call that are needed for a warning. One task
	// with eight rollouts has about as many.
	enoughCalls = 20
	// The run warns when more than one in unreadShare of these replies could not be
	// read.
	unreadShare = 3
	// exampleRunes is the maximum length of the example in the warning.
	exampleRunes = 240
)

// decoder is the function Decode of a policy.
type decoder = func([]rollout.TokenID) (string, []int)

// Read counts the replies with a tool call, and those of them that the parser could not read. It
// keeps the first of these as an example.
func (c *Counters) Read(turns []*rollout.Turn, decode decoder, tools []rollout.ToolSchema) {
	for _, t := range turns {
		calls, ok, dialect := readable(t, decode, tools)
		if !calls {
			continue
		}
		c.mu.Lock()
		c.t.Calls++
		if !ok {
			c.t.Unread++
			if c.t.First.Unread == "" {
				text, _ := decode(t.Sampled())
				c.t.First.Unread, c.t.First.Dialect = shortened(text), dialect
			}
		}
		c.mu.Unlock()
	}
}

// readable reports whether a reply has a tool call and whether the parser read it. If not, dialect
// names another parser that reads it, if there is one. A reply that was cut does not count, because
// no parser can read it.
func readable(t *rollout.Turn, decode decoder, tools []rollout.ToolSchema) (calls, ok bool, dialect string) {
	if t.Tag != rollout.TagTask || t.Finish != rollout.FinishStop || t.Transition == nil {
		return false, false, ""
	}
	if t.Status == rollout.ParseOK {
		return true, true, ""
	}
	text, words := t.Transition.Action.(rollout.Text)
	ids := t.Sampled()
	if !words && len(t.Attempts) > 0 {
		text.Content, _ = decode(ids[t.Attempts[0].Span.Start : len(ids)-1])
	}
	if text.Content != "" {
		end, _ := decode(ids[len(ids)-1:])
		dialect = readBy(parser.Finished(text.Content, end), tools)
	}
	return dialect != "" || len(t.Attempts) > 0, false, dialect
}

// readBy returns the first parser that reads only calls of known tools in a reply.
func readBy(r parser.Reply, tools []rollout.ToolSchema) string {
	if !slices.ContainsFunc(tools, func(s rollout.ToolSchema) bool { return strings.Contains(r.Text, s.Name) }) {
		return ""
	}
	r.Tools = tools
	foreign := func(c rollout.ToolCall) bool {
		return !slices.ContainsFunc(tools, func(s rollout.ToolSchema) bool { return s.Name == c.Name })
	}
	for i, p := range parsers() {
		if a, ok := p.Parse(r).Action.(rollout.Calls); ok && !slices.ContainsFunc(a.Calls, foreign) {
			return parser.Dialects()[i].Name
		}
	}
	return ""
}

// parsers has one parser for each dialect, in their order.
var parsers = sync.OnceValue(func() (all []parser.Parser) {
	for _, d := range parser.Dialects() {
		all = append(all, d.New())
	}
	return all
})

// shortened returns a text in quotes, without control characters. It leaves out the middle of a
// long text, because a call is often at the end.
func shortened(text string) string {
	if utf8.RuneCountInString(text) <= exampleRunes {
		return fmt.Sprintf("%q", text)
	}
	r := []rune(text)
	return fmt.Sprintf("%q … %q", string(r[:exampleRunes/2]), string(r[len(r)-exampleRunes/2:]))
}

// PoorlyRead reports whether more than a third of the calls could not be read.
func (t Tally) PoorlyRead() bool {
	return t.Calls >= enoughCalls && t.Unread*unreadShare > t.Calls
}
