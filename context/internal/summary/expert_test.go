package summary_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/context/internal/summary"
	"focus/env/expert"
	"focus/rollout"
)

// The expert that writes demonstrations must understand the real request, and continue from its own summary.
func TestTheExpertAnswersTheRequestForASummary(t *testing.T) {
	family, err := expert.New("notes", expert.Options{})
	require.NoError(t, err)
	task := rollout.User("Find\nMilo.boss.food")
	record := summary.Record([]rollout.Message{task, {Role: rollout.RoleTool, Content: "Milo\nfood=rice\nboss=Ugo"}})

	reply, err := family.Fold([]rollout.Message{rollout.System(summary.System), rollout.User(summary.Prompt(summary.Join(record), ""))})
	require.NoError(t, err)
	require.Empty(t, reply.ToolCalls)
	require.Equal(t, headings(summary.Form), headings(reply.Content))
	require.Contains(t, reply.Content, "## Task\nMilo.boss.food\n")
	require.Contains(t, reply.Content, "### Finished\n- [x] boss=Ugo\n")
	require.Contains(t, reply.Content, "### Under way\n- [ ] Ugo.food\n")

	next, err := family.Act([]rollout.Message{task, rollout.User(summary.Prefix + reply.Content + summary.Suffix)})
	require.NoError(t, err)
	require.Equal(t, "Ugo.food", next.Content)
	require.JSONEq(t, `{"query": "Ugo"}`, string(next.ToolCalls[0].Arguments))
}

func headings(text string) []string {
	var out []string
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "##") {
			out = append(out, strings.TrimSpace(line))
		}
	}
	return out
}
