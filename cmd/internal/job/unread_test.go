package job

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy/scripted"
	"focus/rollout"
)

// If the parser does not fit the model, the run warns once and shows an example.
func TestARunWarnsOnceAboutUnreadCalls(t *testing.T) {
	says := func(text string) scripted.Script {
		return func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return reply(text), nil }
	}
	foreign := "\x1b[31m" + strings.Repeat("x", 300) + `[TOOL_CALLS]submit[ARGS]{"answer": 1}`
	for name, c := range map[string]struct {
		script scripted.Script
		set    []string
		want   string
	}{
		"another dialect": {script: says(foreign), want: `perhaps mistral_new; `},
		"malformed":       {script: says("<tool_call>\n{]\n</tool_call>"), want: `"<tool_call>\n{]\n</tool_call><|im_end|>"`},
		"one that fits":   {script: guess},
		"too few to tell": {script: says(foreign), set: []string{"tasks.count=1", "agent.max_steps=1", "agent.final_answer=false"}},
	} {
		t.Run(name, func(t *testing.T) {
			// A model whose calls never run also uses up its steps, and earns nothing.
			set := append(c.set, "warnings={env-reward-constant: ignore, limit-reached: ignore}")
			sum, err := open(t, c.script, job, set...).Run(t.Context(), Options{Out: filepath.Join(t.TempDir(), "run")})
			warnings := sum.Warnings
			require.NoError(t, err)
			require.Equal(t, c.want != "", sum.PoorlyRead())
			if c.want == "" {
				require.Empty(t, warnings)
				return
			}
			require.Len(t, warnings, 1)
			require.Contains(t, warnings[0], c.want)
			require.Equal(t, name == "another dialect", strings.Contains(warnings[0], "Set `parser`"), warnings[0])
			require.Less(t, len(warnings[0]), 600)
			require.NotContains(t, warnings[0], "\x1b")
		})
	}
}
