package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCompletionOfSet(t *testing.T) {
	for typed, want := range map[string][]string{
		"agent.max_st":   {"agent.max_steps=\t"},
		"env=c":          {"env=calculator\t", "env=countdown\t"},
		"search.kind=g":  {"search.kind=group\t"},
		"search.size":    {"search.size=\t"},
		"context.trigge": {"context.trigger=any_of\t", "context.trigger=prompt_tokens\t", "context.trigger.max=\t"},
	} {
		code, out, _ := focus(t, "__complete", "run", "job.yaml", "--set", typed)
		require.Equal(t, ExitDone, code)
		for _, w := range want {
			require.Contains(t, out, w)
		}
	}
	_, help, _ := focus(t, "--help")
	require.Contains(t, help, "completion")
	require.Contains(t, help, "fake-server")
}
