package rollout

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// A question of a context manager is part of the episode if the environment has got its action, trained or not.
func TestRewardsReadTheCallsOfASubAgent(t *testing.T) {
	answered := func(text string) *Turn {
		return &Turn{Tag: TagTask, Finish: FinishStop, Reply: new(Assistant(text)), Transition: &Transition{Observations: []Message{User("ok")}}}
	}
	subAgent := func(text string, unused UnusedReason) *Turn {
		turn := answered(text)
		turn.Tag = TagFold
		turn.Fold = &FoldConversation{}
		turn.Conversation = &Conversation{Number: -1, Unused: string(unused)}
		return turn
	}
	report := subAgent("report", "")
	report.Transition = nil
	for name, c := range map[string]struct {
		turns []*Turn
		want  []string
	}{
		"between two replies":    {[]*Turn{answered("a"), subAgent("look", ""), answered("b")}, []string{"a", "ok", "look", "ok", "b", "ok"}},
		"the last call":          {[]*Turn{answered("a"), subAgent("submit", "")}, []string{"a", "ok", "submit", "ok"}},
		"an untrained last call": {[]*Turn{answered("a"), subAgent("submit", UnusedUntrained)}, []string{"a", "ok", "submit", "ok"}},
		"an untrained only call": {[]*Turn{subAgent("submit", UnusedUntrained)}, []string{"submit", "ok"}},
		"a report is no call":    {[]*Turn{answered("a"), subAgent("look", ""), report}, []string{"a", "ok", "look", "ok"}},
	} {
		s := NewState(Task{}, []Message{User("task")}, nil, nil).WithTurn(c.turns...)
		main := s.Episode().Main()
		var got []string
		for _, m := range main.Completion() {
			got = append(got, m.Content)
		}
		assert.Equal(t, c.want, got, name)
		assert.Equal(t, s.Seed, main.Prompt, name)
		assert.Equal(t, len(main.Replies), s.Replies(), name)
		for i, r := range main.Replies {
			assert.Equal(t, i, r.Number, name)
		}
	}
}
