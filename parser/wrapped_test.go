package parser_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/parser"
	"focus/parser/internal/parsertest"
	"focus/policy"
)

// wrapped is a parser inside another one, such as a parser that counts its replies.
type wrapped struct{ parser.Parser }

// A wrapped parser behaves as the parser itself, with every option.
func TestWrappedParser(t *testing.T) {
	options := map[string]func(parser.Parser) (parser.Parser, error){
		"as it is":  func(p parser.Parser) (parser.Parser, error) { return p, nil },
		"reasoning": func(p parser.Parser) (parser.Parser, error) { return parser.WithReasoning(p, "<musing>", "</musing>") },
		"lenient":   func(p parser.Parser) (parser.Parser, error) { return parser.Accept(p, parser.Leniencies()...) },
	}
	for _, d := range parser.Dialects() {
		for name, option := range options {
			want, wantErr := option(d.New())
			got, err := option(wrapped{d.New()})
			require.Equal(t, wantErr, err, "%s, %s", d.Name, name)
			if err != nil {
				continue
			}
			own := want.Abilities().Reasoning
			require.Equal(t, own, got.Abilities().Reasoning, "%s, %s", d.Name, name)
			require.Equal(t, own.Open != "", parser.Thinks(got, "Hello.\n"+own.Open), "%s, %s", d.Name, name)
			for _, l := range parser.Leniencies() {
				require.Equal(t, parser.Helps(want, l), parser.Helps(got, l), "%s, %s", d.Name, name)
			}
			samples := append(dialectSamples[d.Name],
				sample("reasoning", none, own.Open+"Hm."+own.Close+"It will rain."),
				sample("other reasoning", none, "<musing>Hm.</musing>It will rain."))
			for _, s := range samples {
				r := parsertest.Bytes(s)
				require.Equal(t, want.Parse(r), got.Parse(r), "%s, %s: %s", d.Name, name, s.Text)
				require.Equal(t, parser.ContentBefore(want, r), parser.ContentBefore(got, r), "%s, %s: %s", d.Name, name, s.Text)
			}
		}
	}
}

// The options of a job also reach the parser that [parser.Auto] stands for if it is
// wrapped. The last option wins.
func TestWrappedAuto(t *testing.T) {
	marks := func(open, closing string) func(parser.Parser) (parser.Parser, error) {
		return func(p parser.Parser) (parser.Parser, error) { return parser.WithReasoning(p, open, closing) }
	}
	var w policy.Template = template{describes: true}
	p, name, err := parser.Choose(wrapped{parser.Auto(marks("<a>", "</a>"), marks("<b>", "</b>"))}, w, true)
	require.NoError(t, err)
	require.Equal(t, "hermes", name)
	got := p.Parse(parser.Finished("<b>Hm.</b>A<tool_call>{\"name\": \"f\"}</tool_call>", "<|im_end|>"))
	require.Equal(t, "Hm.", got.Message.Reasoning)
	require.Len(t, got.Message.ToolCalls, 1)
}
