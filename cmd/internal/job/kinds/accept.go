package kinds

import (
	"fmt"

	"focus/parser"
)

// parserKeys are the keys that every bundled parser has.
type parserKeys struct {
	// Accept lists mistakes in a tool call that do not stop it from running:
	// missing_marker, duplicate_keys, complete_calls. See `focus help reference/models`.
	// Default: none.
	Accept []parser.Leniency `yaml:"accept"`
	// Reasoning is a list of two texts: the marker before the model's reasoning and the
	// marker after it. Default: the markers of the chat template.
	Reasoning []string `yaml:"reasoning"`
}

// Validate checks the names. forJob checks whether the parser reads tool calls.
func (k parserKeys) Validate() error {
	_, err := k.on(parser.Hermes())
	return err
}

// forJob applies the keys to p. It refuses a leniency that can never apply.
func (k parserKeys) forJob(p parser.Parser) (parser.Parser, error) {
	out, err := k.on(p)
	for _, l := range k.Accept {
		if err == nil && !parser.Helps(out, l) {
			err = fmt.Errorf("accept: %s has no effect with this parser: remove it", l)
		}
	}
	return out, err
}

// on applies the keys to p.
func (k parserKeys) on(p parser.Parser) (parser.Parser, error) {
	switch len(k.Reasoning) {
	case 0:
	case 2:
		marked, err := parser.WithReasoning(p, k.Reasoning[0], k.Reasoning[1])
		if err != nil {
			return nil, fmt.Errorf("reasoning: %w", err)
		}
		p = marked
	default:
		return nil, fmt.Errorf("reasoning: has %d markers, must have two: the one before the reasoning and the one after it", len(k.Reasoning))
	}
	lenient, err := parser.Accept(p, k.Accept...)
	if err != nil {
		return nil, fmt.Errorf("accept: %w", err)
	}
	return lenient, nil
}
