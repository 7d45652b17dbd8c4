package view

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/dataset"
)

func TestAResultStandsAfterTheSubAgentsThatMadeIt(t *testing.T) {
	turns := []struct {
		calls, runByEnv int
		ofSubAgent      bool
		want            string
	}{
		{calls: 1, want: "0"},
		{calls: 1, want: "later"},
		{calls: 1, ofSubAgent: true, want: "2"},
		{ofSubAgent: true, want: "3 1"},
		{calls: 1, runByEnv: 1, want: "4"},
		{ofSubAgent: true, want: "5"},
	}
	steps := make([]step, len(turns))
	for i, turn := range turns {
		steps[i].Info = dataset.TurnInfo{Attempts: make([]dataset.AttemptInfo, turn.calls), ToolCalls: turn.runByEnv}
		steps[i].ofSubAgent = turn.ofSubAgent
		steps[i].complete = func(st *step) { st.Answer = []message{{Name: fmt.Sprint(i)}} }
	}
	showResultsAfterSubAgents(steps)
	for i, st := range steps {
		st.complete(&st)
		got := ""
		if st.AnswerAfterSubAgents {
			got = "later"
		}
		for _, m := range st.Answer {
			got += m.Name
		}
		for _, m := range st.CallersAnswer {
			got += " " + m.Name
		}
		require.Equal(t, turns[i].want, got, "turn %d", i)
	}
}

func TestAStepShowsWhereAMovedResultIs(t *testing.T) {
	shown, err := fragment("step", &step{AnswerAfterSubAgents: true, CallersAnswer: []message{{Role: "tool", Text: passageOf("<REPORT>", "")}}})
	require.NoError(t, err)
	require.Regexp(t, `(?s)shown after the turns of its sub-agents.*&lt;REPORT&gt;`, shown)

	rows := []*dataset.Sample{{}, {Row: 1}}
	rows[0].Info.Turns = []dataset.TurnInfo{{Attempts: make([]dataset.AttemptInfo, 1)}}
	rows[1].Info.Turns = []dataset.TurnInfo{{Turn: 1, Fold: &dataset.FoldInfo{}}}
	rows[1].Info.Volatile = &dataset.VolatileInfo{SubAgent: true}
	rows[0].Messages = []byte(`[{"role": "user"}, {"role": "assistant"}, {"role": "tool", "content": "REPORT"}]`)
	rows[0].Info.Volatile = &dataset.VolatileInfo{Replies: []int{1}}
	first := talk{tok: viewtest.Letters{}}.steps(rows)[0]
	first.complete(&first)
	require.True(t, first.AnswerAfterSubAgents)
}
