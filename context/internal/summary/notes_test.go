package summary_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/context/internal/summary"
)

func TestParseNotes(t *testing.T) {
	for text, want := range map[string]string{
		`{"facts": [], "done": [], "open": [], "next": "go"}`: "",
		`nothing`: "not one JSON object",
		`[]`:      "not one JSON object",
		`{"facts": [], "done": [], "open": [], "next": "go"} more`: "text after the object",
		`{"Next": 3}`: "next cannot be a number",
		`{"facts": [1], "done": [], "open": [], "next": "go"}`:         "facts cannot be a number",
		`{"facts": [], "done": []}`:                                    "missing: open, next",
		`{"facts": null, "done": [], "open": [], "next": "x"}`:         "missing: facts",
		`{"facts": [], "done": [], "open": [], "next": " "}`:           "next is empty",
		`{"facts": [], "done": [], "open": [], "next": "x", "more":1}`: `unknown key "more"`,
	} {
		_, err := summary.ParseNotes(text)
		if want == "" {
			require.NoError(t, err, text)
			continue
		}
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzParseNotes(f *testing.F) {
	f.Add(`{"facts": ["a"], "done": [], "open": [], "next": "go"}`)
	f.Add(`{"facts": `)
	f.Fuzz(func(t *testing.T, text string) {
		if n, err := summary.ParseNotes(text); err == nil && !strings.HasSuffix(n.String(), n.Next) {
			t.Fatalf("%q lost its next step", text)
		}
	})
}
