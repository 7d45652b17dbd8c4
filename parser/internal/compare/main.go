// Command compare lets compare.py check the parsers of focus against Python's. It reads one JSON question from each
// line, and answers with what focus parses or matches.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"

	"focus/internal/turn/template"
	"focus/parser"
	"focus/parser/internal/pyregex"
	"focus/rollout"
)

// question is one request of compare.py: some texts, and either a response template to parse them with or
// a pattern to match.
type question struct {
	Template, Prompt, Pattern string
	Tools                     []rollout.ToolSchema
	Texts                     []string
}

// model is a stand-in for a model. It has a given response template, and a chat template that returns
// only a given prompt.
type model struct{ spec, prompt string }

func (m model) ResponseTemplate() (string, bool)   { return m.spec, true }
func (m model) Knows(string) bool                  { return false }
func (m model) DescribesCalls() bool               { return false }
func (m model) Reasoning() (string, string, error) { return "", "", nil }

func (m model) Sample([]rollout.Message, []rollout.ToolSchema) (template.Written, error) {
	return template.Written{Prompt: m.prompt, Guessed: true}, nil
}

func (q question) answers() (all []any, err error) {
	if q.Template == "" {
		p, err := pyregex.Compile(q.Pattern)
		if err != nil {
			return nil, err
		}
		for _, text := range q.Texts {
			all = append(all, matches(p, text))
		}
		return all, nil
	}
	p, _, err := parser.Choose(nil, model{q.Template, q.Prompt}, len(q.Tools) > 0)
	if err != nil {
		return nil, err
	}
	for _, text := range q.Texts {
		r := parser.Finished(text, "")
		r.Tools = q.Tools
		r.KeepBlanks = true
		r.Thinking = parser.Thinks(p, q.Prompt)
		all = append(all, reading(p.Parse(r)))
	}
	return all, nil
}

// matches tries a pattern at each character of a text and at its end. The result has nil where the
// pattern does not match.
func matches(p *pyregex.Pattern, text string) (all []any) {
	m := p.In(text)
	for pos := 0; pos <= len(text); pos = pyregex.After(text, pos) {
		var one any
		if found, ok := m.At(pos); ok {
			one = []any{text[pos:found.End], found.Groups}
		}
		all = append(all, one)
	}
	return all
}

func reading(p parser.Parsed) map[string]any {
	calls := []any{}
	for _, c := range p.Message.ToolCalls {
		calls = append(calls, []any{c.Name, c.Arguments})
	}
	invalid, _ := p.Action.(rollout.Invalid)
	return map[string]any{"reasoning": p.Message.Reasoning, "content": p.Message.Content, "calls": calls, "mistake": invalid.Feedback}
}

func main() {
	in, out := json.NewDecoder(bufio.NewReader(os.Stdin)), json.NewEncoder(os.Stdout)
	for {
		var q question
		if err := in.Decode(&q); errors.Is(err, io.EOF) {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		var answer any
		answer, err := q.answers()
		if err != nil {
			answer = err.Error()
		}
		if err := out.Encode(answer); err != nil {
			log.Fatal(err)
		}
	}
}
