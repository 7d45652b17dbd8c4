package parser

import (
	"errors"
	"fmt"
	"strings"

	"focus/internal/turn/template"
	"focus/rollout"
)

// WithReasoning returns p for a model that writes other markers around its reasoning.
func WithReasoning(p Parser, open, closing string) (Parser, error) {
	if strings.TrimSpace(open) == "" || strings.TrimSpace(closing) == "" {
		return nil, errors.New("reasoning needs the marker before it and the marker after it")
	}
	can := p.Abilities()
	if can.dialect == nil {
		return nil, errors.New("this parser does not look for reasoning")
	}
	if can.dialect.declared {
		return nil, errors.New("the response template says where the reasoning is: remove these markers")
	}
	can.Reasoning.Open, can.Reasoning.Close, can.marked = open, closing, true
	return changed{p, can, func(s *settings) {
		if s.open == "" {
			s.open, s.closing = open, closing
		}
	}}, nil
}

// Fit returns p with the markers that the model writes around its reasoning. They do not
// depend on the dialect of its tool calls. w may be nil.
func Fit(p Parser, w template.Template) (Parser, error) {
	can := p.Abilities()
	if w == nil || can.dialect == nil || can.marked || readsReasoning(p, w) {
		return p, nil
	}
	open, closing, err := w.Reasoning()
	if err != nil {
		return nil, fmt.Errorf("%w: set `reasoning` under `parser:` to the markers before and after the reasoning, such as [<think>, </think>]", err)
	}
	if open == "" && !can.Reasoning.known(w) {
		open, closing = familyMarks(w)
	}
	if open == "" || open == trim(can.Reasoning.Open) && closing == can.Reasoning.Close {
		return p, nil
	}
	return WithReasoning(p, open, closing)
}

// readsReasoning reports whether a parser correctly reads a reply with reasoning that
// the chat template wrote.
func readsReasoning(p Parser, w template.Template) bool {
	want := rollout.Message{Role: rollout.RoleAssistant, Reasoning: "Hm, a word.", Content: "It is one."}
	s, err := w.Sample([]rollout.Message{rollout.User("What is this?"), want}, nil)
	if err != nil {
		return false
	}
	r := Finished(s.Text, s.End)
	r.Thinking = Thinks(p, s.Prompt)
	got := p.Parse(r).Message
	return got.Reasoning == want.Reasoning && trim(got.Content) == want.Content
}

// known reports whether the model has the markers as tokens.
func (k Reasoning) known(w template.Template) bool {
	return k.Close != "" && w.Knows(trim(k.Open)) && w.Knows(k.Close)
}

// familyMarks returns the first pair of reasoning markers of any dialect that the model
// knows.
func familyMarks(w template.Template) (open, closing string) {
	for _, known := range Dialects() {
		if d := known.New().Abilities().calls(); d != nil && d.think.known(w) {
			return d.think.Open, d.think.Close
		}
	}
	return "", ""
}

// fitMarked returns the dialects that read the samples correctly once they have the
// model's reasoning markers.
func fitMarked(w template.Template, written []sample) (fit []Dialect) {
	open, closing, err := w.Reasoning()
	if err != nil || open == "" {
		return nil
	}
	for _, known := range Dialects() {
		if d := known.New().Abilities().calls(); d != nil {
			marked := *d
			marked.think.Open, marked.think.Close = open, closing
			if marked.readsAll(written) {
				fit = append(fit, known)
			}
		}
	}
	return fit
}
