package rewind

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/turn/scoring"
	"focus/rollout"
)

// reply returns a turn of the main agent, after which the environment names a turn, or nil.
func reply(named *int) *rollout.Turn {
	return &rollout.Turn{Tag: rollout.TagTask, Transition: &rollout.Transition{MistakeTurn: named}}
}

func TestWhoNamesWhichTurn(t *testing.T) {
	this := new(rollout.ThisTurn)
	three := []*rollout.Turn{reply(nil), reply(nil), reply(nil)}
	fold := &rollout.Turn{Tag: rollout.TagFold}
	subagent := &rollout.Turn{Tag: rollout.TagTask, Agent: "helper"}
	for _, c := range []struct {
		name         string
		given, turns []*rollout.Turn
		rewards      []*int
		atTheEnd     *int
		want         Finding
	}{
		{name: "nobody", turns: three, rewards: []*int{nil}, want: Finding{Cause: Unnamed}},
		{name: "a reward", turns: three, rewards: []*int{new(0)}, want: Finding{Note: "the reward r names turn 0"}},
		{name: "this of a reward is the last reply", turns: three, rewards: []*int{this}, want: Finding{Turn: 2, Note: "the reward r names turn 2"}},
		{name: "the first reward that names one", turns: three, rewards: []*int{nil, new(2), new(1)}, want: Finding{Turn: 2, Note: "the reward r names turn 2"}},
		{
			name: "a reward before the environment", turns: []*rollout.Turn{reply(this), reply(nil)}, rewards: []*int{new(1)},
			want: Finding{Turn: 1, Note: "the reward r names turn 1"},
		},
		{
			name: "the first that the environment names", turns: []*rollout.Turn{reply(nil), reply(this), reply(new(0))}, atTheEnd: new(2),
			want: Finding{Turn: 1, Note: "the environment names turn 1"},
		},
		{
			name: "given turns count, folds and subagents do not", given: three[:2], turns: []*rollout.Turn{fold, subagent, reply(this), reply(nil)},
			want: Finding{Turn: 2, Note: "the environment names turn 2"},
		},
		{name: "this at the end", turns: three, atTheEnd: this, want: Finding{Turn: 2, Note: "the environment names turn 2"}},
		{
			name: "a turn that the rollout lacks", turns: three, rewards: []*int{new(3)},
			want: Finding{Cause: OutOfRange, Note: "the reward r names turn 3, and the rollout has the turns 0 to 2"},
		},
		{
			name: "no number", turns: three, rewards: []*int{new(scoring.UnreadableTurn)},
			want: Finding{Cause: Unreadable, Note: "the reward r gives a mistake_turn that is no whole number"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := rollout.State{Given: c.given, Settled: &rollout.Transition{MistakeTurn: c.atTheEnd}}.WithTurn(c.turns...)
			for _, turn := range c.rewards {
				s.Parts = append(s.Parts, rollout.Part{Name: "r", MistakeTurn: turn})
			}
			assert.Equal(t, []Finding{c.want}, Find(t.Context(), []rollout.State{s}, 1, nil))
		})
	}
}

func TestNamedTurnsGoBeforeTheJudge(t *testing.T) {
	unnamed := rollout.State{}.WithTurn(reply(nil))
	named := rollout.State{}.WithTurn(reply(new(0)))
	failed := []rollout.State{unnamed, named, unnamed, named}
	judge := func(context.Context, rollout.State) Finding { return Finding{Judged: true} }
	for limit, want := range [][]int{nil, {1}, {1, 3}, {1, 3, 0}, {1, 3, 0, 2}, {1, 3, 0, 2}} {
		var got []int
		for _, f := range Find(t.Context(), failed, limit, judge) {
			got = append(got, f.Of)
			require.Equal(t, f.Of%2 == 0, f.Judged, "rollout %d", f.Of)
		}
		assert.Equal(t, want, got, "with the limit %d", limit)
	}
}

// ofAgents returns a rollout whose main agent, a checker, replies in a round. A solver replies in round 1.
func ofAgents(round int) rollout.State {
	said := func(prompt, reply string) rollout.List[rollout.Message] {
		return rollout.List[rollout.Message]{}.Append(rollout.User(prompt), rollout.Assistant(reply))
	}
	return rollout.State{}.WithTurn(
		&rollout.Turn{Tag: rollout.TagTask, Conversation: &rollout.Conversation{Name: "checker", Round: round, Thread: 1, Messages: said("Is 41 right?", "no")}},
		&rollout.Turn{Tag: rollout.TagTask, Agent: "solver", Conversation: &rollout.Conversation{Name: "solver", Round: 1, Thread: 2, Messages: said("6*7?", "41")}},
	)
}

func TestAProgramCannotNumberParallelReplies(t *testing.T) {
	for round, want := range map[int]string{1: Ambiguous, 2: ""} {
		s := ofAgents(round)
		s.Settled = &rollout.Transition{MistakeTurn: new(0)}
		require.Equal(t, want, Find(t.Context(), []rollout.State{s}, 1, nil)[0].Cause)
		s.Parts = []rollout.Part{{MistakeTurn: new(0)}}
		require.Empty(t, Find(t.Context(), []rollout.State{s}, 1, nil)[0].Cause, "a reward is told the order")
	}
}

func TestTheJudgeReadsAllAgentsInTheOrderOfTime(t *testing.T) {
	m := materialOf(Case{State: ofAgents(2)})
	require.Equal(t, []message{{rollout.RoleUser, "6*7?"}}, m.Prompt)
	require.Equal(t, []turn{{Agent: "solver", Reply: "41", Saw: []string{"Is 41 right?"}}, {Turn: 1, Agent: "checker", Reply: "no"}}, m.Turns)
}
