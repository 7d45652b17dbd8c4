package contexts_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestASummaryComesOnlyIfMaskingHasNotMadeRoom(t *testing.T) {
	trigger := contexts.PromptTokens{Max: 2000}
	w := evenWalk(25, 300)
	s := w.play(t, agent.Config{}, mask(t, contexts.MaskConfig{Trigger: trigger, Keep: new(1)}), summarize(t, contexts.SummarizeConfig{Trigger: trigger}))
	// The task has 255 tokens, a masked turn 91 or 92, and the last result 292 more. So 15 turns fit.
	require.Len(t, w.foldPrompts, 1)
	require.Equal(t, 16, strings.Count(w.foldPrompts[0], "calls look"))
	require.Equal(t, 27, s.Steps())
	turns := slices.Collect(s.Turns())
	for _, r := range s.Rewrites.All() {
		require.Greater(t, r.Before, 2000)
		require.Equal(t, turns[r.At].PrefixLen, r.After)
		require.LessOrEqual(t, r.After, 2000)
	}
}

func TestEachManagerCountsItsOwnTurnsAndFolds(t *testing.T) {
	w := evenWalk(13, 100)
	notes := summarize(t, contexts.SummarizeConfig{Trigger: contexts.NewAnyOf(contexts.Turns{Every: 4}), MaxFolds: 2, KeepTurns: 1})
	s := w.play(t, agent.Config{}, mask(t, contexts.MaskConfig{Trigger: contexts.Turns{Every: 3}, Keep: new(1)}), contexts.WithoutStep(notes))
	require.Equal(t, "ttt t f tt tt f t ttt tt", rowTags(s))
	require.Equal(t, []int{3}, w.shown(w.prompts[4]))
	require.Equal(t, 14, s.Steps())
}

func TestKeptTurnsMustFit(t *testing.T) {
	notes := summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{}, KeepTurns: 2, MaxReplyTokens: 1500})
	for window, want := range map[int][]int{100_000: {1, 2}, 4000: {2}} {
		w := &walk{turns: [][]int{{10}, {1000}, {1000}}, window: window}
		require.Equal(t, "ttt f t", rowTags(w.play(t, agent.Config{}, notes)), "the fold waits for an older turn")
		require.Equal(t, want, w.shown(w.prompts[3]))
	}
}

// counting is a manager of a user that counts its compactions in the rollout, and marks what passes through it.
type counting struct {
	contexts.Base
	name  string
	calls *[]string
}

func (m counting) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	n, _ := c.Rollout.ContextData(m.name).(int)
	return contexts.Result{Messages: c.Seed, State: c.State, Data: map[string]any{m.name: n + 1}}, nil
}

func (m counting) Prepare(rs rollout.State, a contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	*m.calls = append(*m.calls, m.name+" prepares")
	return m.Base.Prepare(rs, a, tools)
}

func (m counting) RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a contexts.Agent) rollout.State {
	*m.calls = append(*m.calls, m.name+" records "+reply.Content)
	return m.Base.RecordReply(rs, p, reply, a)
}

func (m counting) Apply(ctx context.Context, rs rollout.State, action rollout.Action, a contexts.Agent, e contexts.Ending) (contexts.Applied, error) {
	*m.calls = append(*m.calls, m.name+" applies")
	return m.Base.Apply(ctx, rs, action, a, e)
}

func TestEachManagerGetsEachWholeReplyOnce(t *testing.T) {
	var calls []string
	list := combine(t, counting{name: "a", calls: &calls}, contexts.Segments{Tokens: 2}, counting{name: "b", calls: &calls})
	a := playing(t, envConfig{}, list, 1, "42", "!")
	require.Equal(t, 2, play(t, a).Len())
	require.Equal(t, []string{"a prepares", "b prepares", "a records 42!", "b records 42!", "a applies", "b applies"}, calls)
	require.Equal(t, rollout.EveryDecision{}, a.BranchPoints())
}

func TestListsThatCannotWorkAreRefused(t *testing.T) {
	_, err := contexts.Combine(contexts.Segments{Tokens: 2}, contexts.AppendOnly{Continuation: true})
	require.ErrorContains(t, err, "0 and 1 both cut replies")
	_, err = agent.New(agent.Config{
		Policy: scripted.NewWindow(nil, 100), Env: environment(t, envConfig{}),
		Context: combine(t, struct{ *contexts.List }{contexts.WithoutStep(contexts.KeepRecent{})}, contexts.Base{Trigger: contexts.Turns{}}, prefix(t, contexts.PrefixSummaryConfig{ReserveTokens: 100})),
	})
	require.ErrorContains(t, err, "embeds a list")
	require.ErrorContains(t, err, "no Compact method")
	require.ErrorContains(t, err, "reserve_tokens")
}

func steps(t *testing.T, a *agent.Agent, s rollout.State, n int) rollout.State {
	t.Helper()
	for range n {
		next, err := a.Step(t.Context(), s)
		require.NoError(t, err)
		s = next
	}
	return s
}

func start(t *testing.T, a *agent.Agent) rollout.State {
	t.Helper()
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	return s
}

func TestTheDataOfAManagerForks(t *testing.T) {
	a := playing(t, envConfig{}, counting{contexts.Base{Trigger: contexts.Turns{}}, "n", new([]string)}, 20, look("a"))
	fork := steps(t, a, start(t, a), 2)
	require.Equal(t, 3, steps(t, a, fork, 4).ContextData("n"))
	require.Equal(t, 2, steps(t, a, fork, 2).ContextData("n"))
	require.Equal(t, []string{"rewritten"}, effects(fork))
}

func TestWhatAFoldStoresIsThereLaterInItsBranch(t *testing.T) {
	workspace, err := contexts.NewWorkspace(env.MemoryConfig{})
	require.NoError(t, err)
	store := func(text string) string { return call("store", `{"name": "key", "text": "`+text+`"}`) }
	recall := call("recall", `{"name": "key"}`)
	result := func(s rollout.State) string { return s.Last().Transition.Observations[0].Content }
	for _, place := range []bool{false, true} {
		list := combine(t, workspace, summarize(t, contexts.SummarizeConfig{InPlace: place}))
		a := playing(t, envConfig{}, list, 20, store("first"), store("second"), "notes", recall)
		root := start(t, a)
		before := steps(t, a, root, 1)
		folded, err := a.Compact(t.Context(), before, "")
		require.NoError(t, err)
		require.Equal(t, place, folded.Last().InPlace)
		require.Equal(t, "second", result(steps(t, a, folded, 1)))
		require.Equal(t, "first", result(steps(t, a, before, 1)))
		missing := steps(t, a, root, 1)
		require.Contains(t, result(missing), "nothing under")
		require.NotNil(t, missing.Last().Transition.Failure)
	}
}

func TestSparseBranchesAfterAContextTool(t *testing.T) {
	tools, err := contexts.NewContextTools()
	require.NoError(t, err)
	a := playing(t, envConfig{}, tools, 9, look("a"), call("drop_messages", `{"from": 1, "to": 2}`), look("b"))
	s := start(t, a)
	for _, want := range []bool{false, true, false} {
		s = steps(t, a, s, 1)
		require.Equal(t, want, a.BranchPoints().Branchable(s))
	}
	require.Equal(t, []string{"dropped"}, effects(s))
}
