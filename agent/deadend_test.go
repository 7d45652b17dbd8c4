package agent

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

type noThirdPrompt struct {
	contexts.AppendOnly
	err error
}

func (m noThirdPrompt) Prepare(s rollout.State, a contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if s.Len() == 2 {
		return policy.Prompt{}, m.err
	}
	return m.AppendOnly.Prepare(s, a, tools)
}

// A branch that samples nothing is a copy of its rollout, and would count twice in each baseline.
func TestEachBranchPointHasAReplyAfterIt(t *testing.T) {
	const wide = scripted.DefaultWindow
	agentWith := func(cfg Config, window int) *Agent {
		cfg.Policy = scripted.NewWindow(scripted.Say(add(2), add(3), "five"), window)
		cfg.BranchPoints = rollout.EveryDecision{}
		return newAgent(t, cfg)
	}
	two := playTask(t, agentWith(Config{MaxSteps: 2, FinalAnswer: new(false)}, wide))
	three := playTask(t, agentWith(Config{}, wide))
	lastPrompt := three.Last().Prefix().Len()
	beforeLastReply := len(response(rollout.Regions(three.Turns())[0])) - len(three.Last().Sampled())
	for _, c := range []struct {
		name   string
		cfg    Config
		window int
		turns  []int
	}{
		{"no step is left", Config{MaxSteps: 2, FinalAnswer: new(false)}, wide, []int{1, 2}},
		{"the final answer is left", Config{MaxSteps: 2}, wide, []int{1, 2, 3}},
		{"no token is left", Config{MaxRolloutTokens: two.Generated()}, wide, []int{1, 2}},
		{"one token is left", Config{MaxRolloutTokens: two.Generated() + 1}, wide, []int{1, 2, 3}},
		{"the sequence is full", Config{MaxResponseTokens: beforeLastReply}, wide, []int{1, 2}},
		{"the sequence has one token left", Config{MaxResponseTokens: beforeLastReply + 1}, wide, []int{1, 2, 3}},
		{"the window is full", Config{}, lastPrompt, []int{1, 2}},
		{"the window has one token left", Config{}, lastPrompt + 1, []int{1, 2, 3}},
		{"the template refuses", Config{Context: noThirdPrompt{err: &policy.TemplateError{Err: assert.AnError}}}, wide, []int{1, 2}},
	} {
		t.Run(c.name, func(t *testing.T) {
			path, err := agentWith(c.cfg, c.window).Play(t.Context(), Expansion{Task: two.Task, Branch: "0", Keep: true})
			require.NoError(t, err)
			var turns []int
			for _, point := range path {
				turns = append(turns, point.State.Len())
			}
			assert.Equal(t, c.turns, turns)
			assert.Equal(t, 5.0, reward(t, path[len(path)-1].State))

			path, err = agentWith(c.cfg, c.window).Play(t.Context(), Expansion{Task: two.Task, Branch: "0", Decisions: 2})
			require.NoError(t, err)
			assert.Equal(t, len(c.turns) > 2, path[0].Branchable)
			assert.Equal(t, 2, path[0].State.Len())
		})
	}
}

// noRoomForNotes fails before the policy has written anything.
type noRoomForNotes struct{ contexts.Base }

func (noRoomForNotes) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{}, &contexts.IncompleteError{Reasons: []string{"no room"}, Truncated: true}
}

func TestNothingBeginsAtAFoldThatSamplesNothing(t *testing.T) {
	script := scripted.Say(add(2), add(3), add(0), "five")
	whole := playTask(t, newAgent(t, Config{Policy: scripted.New(script)}))
	stuck := func() *Agent {
		manager := noRoomForNotes{contexts.Base{Trigger: contexts.Turns{Every: 2}}}
		return newAgent(t, Config{Policy: scripted.New(script), Context: manager, BranchPoints: rollout.EveryDecision{}, MaxFoldFailures: 1})
	}
	t.Run("no branch", func(t *testing.T) {
		path, err := stuck().Play(t.Context(), Expansion{Task: whole.Task, Branch: "0", Keep: true})
		require.NoError(t, err)
		require.Len(t, path, 2)
		assert.Equal(t, 1, path[0].State.Len())
		assert.Equal(t, rollout.StopFoldFailed, path[1].State.Reason())
	})
	for _, proven := range []bool{false, true} {
		for turns := 1; turns <= 3; turns++ {
			t.Run(fmt.Sprintf("no start with %d turns, proven %t", turns, proven), func(t *testing.T) {
				task := solvedBy(whole, turns)
				task.Solved.Proven = proven
				start, _, err := stuck().Follow(t.Context(), task, "given")
				require.NoError(t, err)
				assert.Len(t, start.Given, 1)
			})
		}
	}
}

// failsAfterNotes fails after one whole reply of the policy.
type failsAfterNotes struct {
	contexts.Base
	noRoom bool
}

func (m failsAfterNotes) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	notes := rollout.NewTurn(rollout.NewTokens(1), rollout.Completion{Tokens: []rollout.TokenID{2}, Finish: rollout.FinishStop})
	return contexts.Result{}, &contexts.IncompleteError{Turns: []*rollout.Turn{notes}, Truncated: m.noRoom}
}

func TestAStartStaysAtAFoldOnlyIfBetterNotesCanHelp(t *testing.T) {
	pol := scripted.New(scripted.Say(add(2), add(3), add(0), "five"))
	whole := playTask(t, newAgent(t, Config{Policy: pol}))
	for noRoom, given := range map[bool]int{true: 1, false: 2} {
		manager := failsAfterNotes{contexts.Base{Trigger: contexts.Turns{Every: 2}}, noRoom}
		start, _, err := newAgent(t, Config{Policy: pol, Context: manager}).Follow(t.Context(), solvedBy(whole, 3), "given")
		require.NoError(t, err)
		assert.Len(t, start.Given, given)
	}
}

func TestAnExpansionWithAFullContextEndsAfterTheFold(t *testing.T) {
	script := scripted.Say(add(2), add(3), "five")
	whole := playTask(t, newAgent(t, Config{Policy: scripted.New(script)}))
	a := newAgent(t, Config{
		Policy:       scripted.NewWindow(script, whole.Last().Prefix().Len()),
		Context:      keepLast{Base: contexts.Base{Trigger: contexts.PromptTokens{Max: scripted.DefaultWindow}}},
		BranchPoints: rollout.EveryDecision{},
	})
	path, err := a.Play(t.Context(), Expansion{Task: whole.Task, Branch: "0", Decisions: 2, Keep: true})
	require.NoError(t, err)
	require.Len(t, path, 3, "two replies and the fold")
	assert.True(t, path[2].Branchable)
	assert.Equal(t, 1, path[2].State.Compactions)
	assert.Equal(t, 2, path[2].State.Len())
}
