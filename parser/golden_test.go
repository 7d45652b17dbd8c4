package parser_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/goldens"
	"focus/internal/testkit/parsecases"
	"focus/internal/testkit/slowtest"
	"focus/parser"
	"focus/parser/internal/parsertest"
	"focus/rollout"
)

// goldenCases returns all cases of the golden files, by dialect.
func goldenCases(t testing.TB) map[string][]parsecases.Case {
	t.Helper()
	out := make(map[string][]parsecases.Case)
	for c, err := range parsecases.File(goldens.Path(t, "toolcalls", "cases.jsonl.gz")) {
		require.NoError(t, err)
		out[c.Dialect] = append(out[c.Dialect], c)
	}
	return out
}

func sampleOf(c parsecases.Case) parsertest.Sample {
	return parsertest.Sample{
		Name: c.ID, Text: c.Text, Thinking: c.Start == parsecases.StartReasoning, Tools: c.Tools, Want: c.Want.Status,
		EmptyBody: c.Dialect == "harmony",
	}
}

func differences(c parsecases.Case, p parser.Parser) []parsecases.Difference {
	r := parsertest.Bytes(sampleOf(c))
	got := p.Parse(r)
	return c.Compare(parsecases.Got{Status: got.Status, Attempts: got.Attempts, Message: got.Message, Before: parser.ContentBefore(p, r)})
}

func TestGoldens(t *testing.T) {
	cases := goldenCases(t)
	for _, d := range parser.Dialects() {
		p := d.New()
		t.Run(d.Name, func(t *testing.T) {
			if len(cases[d.Name]) == 0 {
				t.Skip("the goldens have no case of this dialect")
			}
			for _, c := range cases[d.Name] {
				for _, diff := range differences(c, p) {
					t.Errorf("%s (%s): %s\n got %q\nwant %q\ntext %q\nstart %s", c.ID, c.Note, diff.What, diff.Got, diff.Want, c.Text, c.Start)
				}
			}
		})
	}
}

// TestGoldensConform runs the conformance suite on one golden case of each status.
func TestGoldensConform(t *testing.T) {
	slowtest.Mark(t)
	cases := goldenCases(t)
	for _, d := range parser.Dialects() {
		var some []parsertest.Sample
		count := make(map[rollout.ParseStatus]int)
		for _, c := range cases[d.Name] {
			if s := c.Want.Status; len(c.Text) < 300 && count[s] < 1 {
				count[s]++
				some = append(some, sampleOf(c))
			}
		}
		if len(some) > 0 {
			t.Run(d.Name, func(t *testing.T) { parsertest.Run(t, d.New(), some) })
		}
	}
}
