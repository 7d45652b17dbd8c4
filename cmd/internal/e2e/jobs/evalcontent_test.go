package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
)

func TestEvalDoesNotCompareRowsWithAnotherSystemMessage(t *testing.T) {
	slowtest.Mark(t)
	row := func(id, document string) string {
		return `{"id":` + id + `,"prompt":[{"role":"system","content":"` + document + `"},{"role":"user","content":"Is it true?"}],"answer":"yes"}` + "\n"
	}
	before := textFile(t, "before.jsonl", row("1", "Owls fly.")+row("2", "Fish swim."))
	now := textFile(t, "now.jsonl", row("1", "Owls fly.")+row("2", "Dogs bark."))
	file := jobFile(t, "tasks: "+before+"\nreward: exact\npolicy: tinylm\nagent: {max_tokens: 4}\n")
	_, base, _ := evaluated(t, file, "--rollouts", "1")
	r, _, _ := evaluated(t, file, "--rollouts", "1", "--set", "tasks="+now, "--against", textFile(t, "base.json", base))
	require.Equal(t, 1, r.Results[1].Difference.Problems)
	require.Equal(t, 1, r.Results[1].Unequal)
}

func TestEvalComparesTasksByTheirContent(t *testing.T) {
	slowtest.Mark(t)
	const equal = `{"id": "a", "prompt": "1+1", "answer": "2"}` + "\n" + `{"id": "b", "prompt": "1+2", "answer": "3"}` + "\n"
	before := textFile(t, "before.jsonl", equal+`{"id": "c", "prompt": "2+2", "answer": "4"}`+"\n"+`{"id": "d", "prompt": "2+3", "answer": "5"}`)
	now := textFile(t, "now.jsonl", equal+`{"id": "c", "prompt": "1+3", "answer": "4"}`+"\n"+`{"id": "d", "prompt": "2+3", "answer": "6"}`)
	file := jobFile(t, "tasks: "+before+"\nreward: exact\npolicy: tinylm\nagent: {max_tokens: 4}\n")
	_, base, _ := evaluated(t, file, "--rollouts", "1")
	r, _, errs := evaluated(t, file, "--rollouts", "1", "--set", "tasks="+now, "--set", "tasks.system=Be brief.", "--against", textFile(t, "base.json", base))
	require.Equal(t, 2, r.Results[1].Difference.Problems)
	require.Equal(t, 2, r.Results[1].Unequal)
	require.Contains(t, errs, "another prompt, ground truth or column")
}
