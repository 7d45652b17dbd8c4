package jobs

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

func TestTheSummaryCountsWhatAJudgeCannotReadWhole(t *testing.T) {
	slowtest.Mark(t)
	policy := chatAPI(t, func(gjson.Result) string { return `{"content": "yes"}` })
	judge := chatAPI(t, func(r gjson.Result) string {
		if len(r.Get("messages.1.content").Str) > 2000 {
			return ""
		}
		return `{"content": "Score: 1"}`
	})
	tasks := textFile(t, "tasks.jsonl", fmt.Sprintf(`{"prompt": "fits", "answer": "a"}
{"prompt": %[1]q, "answer": "a"}
{"prompt": "never fits", "answer": %[1]q}`, strings.Repeat("long ", 1000)))
	code, out, errs := focus(t, "run", jobFile(t, fmt.Sprintf(`{tasks: %q, policy: {kind: openai, url: %q}, search: {size: 2},
		reward: {kind: judge, url: %q, rubric: "Is it right?", on_error: zero}}`, tasks, policy, judge)), "--out", newDir(t))
	require.Equal(t, cmd.ExitDone, code, errs)
	assert.Contains(t, out, "mean 1.000 of 4 rollouts; 2 shortened to fit the judge's context; broke for 2, which have no score")
}
