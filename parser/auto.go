package parser

import (
	"errors"
	"fmt"

	"focus/internal/turn/template"
	"focus/rollout"
)

// Auto returns a placeholder for the parser that fits a model's chat template. [Choose]
// finds this parser and applies options to it.
func Auto(options ...func(Parser) (Parser, error)) Parser { return auto{Text(), options} }

type auto struct {
	Parser
	options []func(Parser) (Parser, error)
}

func (a auto) Abilities() Abilities {
	return Abilities{
		Kinds:     []rollout.ActionKind{rollout.ActionText, rollout.ActionToolCalls},
		Reasoning: a.Parser.Abilities().Reasoning,
		auto:      &a,
	}
}

func (a auto) Parse(r Reply) Parsed {
	if found := r.settings.found; found != nil {
		r.settings.found = nil
		return found.Parse(r)
	}
	return a.Parser.Parse(r)
}

// Unnamed reports whether [Choose] still has to find the parser: p is nil or [Auto].
func Unnamed(p Parser) bool { return p == nil || p.Abilities().auto != nil }

// Choose returns the parser for a model, and its name. That is p, or, if p is [Unnamed],
// the dialect in which the model writes its calls. Without tools the replies are parsed
// as text, and only the reasoning is read as in that dialect; if no dialect fits, [Text]
// is used, or the model's response template if Text would misread an answer. w is nil
// for a policy without a chat template. A w that is a Parser itself reads
// the replies: its server has already parsed the calls.
func Choose(p Parser, w template.Template, tools bool) (Parser, string, error) {
	if !Unnamed(p) {
		return p, "", nil
	}
	if own, ok := w.(Parser); ok {
		found, err := Configured(p, own)
		return found, "native", err
	}
	d, err := Dialect{}, errors.New("this policy does not show how the model writes tool calls: name a parser with `parser:`")
	if w != nil {
		d, err = Detect(w)
	}
	switch {
	case !tools && needsDeclared(p, w, d, err):
		d, err = detectDeclared(w)
		if err != nil {
			return nil, "", fmt.Errorf("find the parser that fits the model: %w", err)
		}
		found, err := Configured(p, inWords(d.New()))
		return found, d.Name, err
	case err != nil && tools:
		return nil, "", fmt.Errorf("find the parser that fits the model: %w", err)
	case err != nil, !tools && d.Name == declaredName:
		d = Dialect{Name: "text", New: Text}
	case !tools:
		calls := d.New
		d.New = func() Parser { return inWords(calls()) }
	}
	found, err := Configured(p, d.New())
	return found, d.Name, err
}

// Configured returns found with the options of p, if p is [Auto]. A parser that reads no
// tool calls refuses leniencies.
func Configured(p, found Parser) (_ Parser, err error) {
	if p == nil || !Unnamed(p) {
		return found, nil
	}
	for _, o := range p.Abilities().auto.options {
		if found, err = o(found); err != nil {
			return nil, err
		}
	}
	return changed{p, found.Abilities(), func(s *settings) { s.found = found }}, nil
}
