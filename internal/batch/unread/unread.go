// Package unread finds tool calls that the parser of a job could not read, and a parser that can.
package unread

import (
	"slices"
	"strings"
	"sync"

	"focus/parser"
	"focus/rollout"
)

// Check reports whether a reply has a tool call and whether the parser read it. If not, dialect
// names another parser that reads it, if there is one. A reply that was cut does not count, because
// no parser can read it.
func Check(t *rollout.Turn, decode func([]rollout.TokenID) (string, []int), tools []rollout.ToolSchema) (calls, ok bool, dialect string) {
	if t.Tag != rollout.TagTask || t.Finish != rollout.FinishStop || t.Transition == nil {
		return false, false, ""
	}
	if t.Status == rollout.ParseOK {
		return true, true, ""
	}
	text, words := t.Transition.Action.(rollout.Text)
	t = t.Unbroken()
	ids := t.Context.From(t.PrefixLen - t.Begun)
	if len(ids) == 0 || len(t.Attempts) > 0 && t.Attempts[0].Span.Start >= len(ids) {
		return len(t.Attempts) > 0, false, "" // a stop text has cut the reply
	}
	if !words && len(t.Attempts) > 0 {
		from := t.Attempts[0].Span.Start
		if t.Begun > 0 {
			from = 0 // the call can begin in an earlier segment
		}
		text.Content, _ = decode(ids[from : len(ids)-1])
	}
	if text.Content != "" && len(tools) > 0 {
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
