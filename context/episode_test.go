package contexts_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/agent"
	contexts "focus/context"
	"focus/rollout"
)

// told returns the role, the text and the arguments of each message that a reward gets.
func told(s rollout.State) (lines []string) {
	for _, m := range s.Episode().Main().Completion() {
		line := string(m.Role) + ": " + m.Content
		for _, c := range m.ToolCalls {
			line += string(c.Arguments)
		}
		lines = append(lines, line)
	}
	return lines
}

func TestAManagerChangesTheRowsAndNeverTheEpisode(t *testing.T) {
	second := contexts.Turns{Every: 2}
	retold := summarize(t, contexts.SummarizeConfig{Trigger: second})
	masks := mask(t, contexts.MaskConfig{Trigger: second, Keep: new(1)})
	// Each call has two segments, and the answer has one.
	halves := contexts.Segments{Tokens: 1000}.EndingAt("</tool_call>")
	for _, c := range []struct {
		name    string
		manager contexts.Manager
		rows    string
		steps   int
	}{
		{"append_only", contexts.AppendOnly{}, "ttt", 3},
		{"keep_recent", recent(t, 2, second), "tt t", 4},
		{"mask_observations", masks, "tt t", 3},
		{"summarize", retold, "tt f t", 4},
		{"summarize without a step", contexts.WithoutStep(retold), "tt f t", 3},
		{"summarize in place", inPlace(t, 2), "ttf t", 4},
		{"in place after masking", combine(t, masks, inPlace(t, 2)), "ttf t", 4},
		{"in place after dropping", combine(t, recent(t, 2, second), inPlace(t, 2)), "tt f t", 5},
		{"guided", guided(t, 2), "ttf t", 4},
		{"segments and a guided fold", combine(t, halves, guided(t, 2)), "ttttf t", 4},
		{"untrained notes", asking(untrained(onLive)), "tt f:untrained t", 4},
		{"segments", halves, "ttttt", 3},
		{"segments and a fold in place", combine(t, halves, inPlace(t, 2)), "ttttf t", 4},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := evenWalk(2, 1).play(t, agent.Config{}, c.manager)
			assert.Equal(t, c.rows, trainedRows(s))
			assert.Equal(t, c.steps, s.Steps())
			assert.Equal(t, []string{
				`assistant: {"page": "0.0"}`, "tool: (0.0 x 0.0)",
				`assistant: {"page": "1.0"}`, "tool: (1.0 x 1.0)",
				"assistant: 42",
			}, told(s))
			assert.Equal(t, rollout.Scores{Outcome: new(1.0)}, s.Scores())
			assert.False(t, s.Truncated)
		})
	}
}
