package agent

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env/envtest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

func contextsOf(turns []*rollout.Turn) (all []string) {
	for _, t := range turns {
		all = append(all, string(scripted.Bytes{}.AppendBytes(nil, t.Context.Slice())))
	}
	return all
}

// From each start, the policy gets the very requests that it got in the rollout that sampled all replies.
func TestAStartHasTheContextOfARollout(t *testing.T) {
	for name, c := range diaryCases(t) {
		t.Run(name, func(t *testing.T) {
			played := playTask(t, c.agent(t, 0))
			log := slices.Collect(played.Turns())
			replies := played.Episode().Replies
			for k := 1; k < len(replies); k++ {
				for _, proven := range []bool{false, true} {
					a := c.agent(t, k)
					task := solvedBy(played, k)
					task.Solved.Proven = proven
					start, _, err := a.Follow(t.Context(), task, "given")
					require.NoError(t, err)
					require.Len(t, start.Given, k)
					path, err := a.Play(t.Context(), Expansion{Task: task, Start: &start, Branch: "0"})
					require.NoError(t, err)
					end := path[0].State
					sampled := log[replies[k-1].At+len(replies[k-1].Turns):]
					require.Equal(t, contextsOf(sampled), contextsOf(slices.Collect(end.Turns())), "after %d turns", k)
					require.Equal(t, played.Episode().Completion(), end.Episode().Completion())
					require.Equal(t, []int{played.Steps(), played.Replies()}, []int{end.Steps(), end.Replies()})
					require.Equal(t, 5.0, reward(t, end))
				}
			}
		})
	}
}

func TestWhatEndsTheGivenTurnsAtAFold(t *testing.T) {
	counter := diaryCases(t)["a counter"]
	played := playTask(t, counter.agent(t, 0))
	unfolded := slices.Collect(playTask(t, diaryCase{}.agent(t, 0)).Turns())
	keepAll, err := contexts.NewMaskObservations(contexts.MaskConfig{Keep: new(9)})
	require.NoError(t, err)
	strict, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: contexts.StateCounter{}, RequireCompleteReply: true, MaxReplyTokens: 8})
	require.NoError(t, err)
	const bad = "far too long for notes"
	for _, c := range []struct {
		name            string
		cfg             Config
		notes           []string
		window          int
		given, requests int
		refusal         string
	}{
		{name: "good notes", notes: []string{"good"}, given: 5, requests: 2},
		{name: "good notes in the last attempt", notes: []string{bad, bad, "good", "good"}, given: 5, requests: 4},
		{name: "bad notes", notes: []string{bad}, given: 2, requests: 3},
		{name: "given tokens are not sampled", cfg: Config{MaxRolloutTokens: 20, MaxResponseTokens: 2}, notes: []string{"good"}, given: 5, requests: 2},
		{name: "the folds leave the final answer", cfg: Config{MaxSteps: 7}, notes: []string{"good"}, given: 5, requests: 2},
		{name: "no final answer", cfg: Config{MaxSteps: 7, FinalAnswer: new(false)}, notes: []string{"good"}, refusal: "turn 5: "},
		{name: "too few steps", cfg: Config{MaxSteps: 6}, notes: []string{"good"}, refusal: "folds have taken 2 of the 6 turns"},
		{name: "no room", cfg: Config{Context: keepAll}, window: unfolded[3].Context.Len() - 1, given: 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			pol := scripted.NewWindow(scripted.Say(c.notes...), cmp.Or(c.window, 1<<20))
			c.cfg.Policy = pol
			c.cfg.Env = newDiary(t, 0)
			if c.cfg.Context == nil {
				c.cfg.Context = strict
				c.cfg.Env = newDiary(t, 2)
			}
			start, end, err := newAgent(t, c.cfg).Follow(t.Context(), solvedBy(played, 5), "given")
			if c.refusal != "" {
				require.ErrorAs(t, err, new(*UnreproducedError))
				require.ErrorContains(t, err, c.refusal)
				return
			}
			require.NoError(t, err)
			require.Len(t, start.Given, c.given)
			require.EqualValues(t, c.requests, pol.Calls())
			require.Equal(t, 5.0, reward(t, end), "the whole conversation is still proven")
		})
	}
}

func TestNotesAreAskedForOnlyUpToAProvenStart(t *testing.T) {
	c := diaryCases(t)["a summary"]
	played := playTask(t, c.agent(t, 0))
	down := errors.New("the server is down")
	a := c.agent(t, 0).WithReplies(scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) { return nil, down }))
	task := solvedBy(played, 1)
	task.Solved.Proven = true
	_, _, err := a.Follow(t.Context(), task, "given")
	require.NoError(t, err)
	task.Solved.Turns = 2
	_, _, err = a.Follow(t.Context(), task, "given")
	require.ErrorIs(t, err, down)
	require.ErrorAs(t, err, new(foldError))
}

// doubling doubles the sum of [counting] when it compacts.
type doubling struct{ contexts.Base }

func (doubling) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{Messages: c.Seed, State: 2 * c.State.(int)}, nil
}

func TestNoStartComesAfterAChangeThatAReplayWouldLack(t *testing.T) {
	a := newAgent(t, Config{Context: doubling{contexts.Base{Trigger: contexts.Turns{Every: 2}}}, Policy: scripted.New(scripted.Say(add(1), add(1), add(1), "five"))})
	start, end, err := a.Follow(t.Context(), solvedBy(playTask(t, a), 3), "given")
	require.NoError(t, err)
	require.Len(t, start.Given, 2)
	require.Equal(t, 5.0, reward(t, end))
}

func TestAStartThatDoesNotFitClosesItsCopy(t *testing.T) {
	tools, err := contexts.NewContextTools()
	require.NoError(t, err)
	say := scripted.Say(note("a"), note("b"), "done")
	played := playTask(t, newAgent(t, Config{Env: &envtest.Sessions{}, Context: tools, Policy: scripted.New(say)}))
	e := &envtest.Forked{}
	start, _, err := newAgent(t, Config{Env: e, Context: tools, Policy: scripted.NewWindow(say, played.Last().PrefixLen)}).Follow(t.Context(), solvedBy(played, 2), "given")
	require.NoError(t, err)
	require.Len(t, start.Given, 1)
	allClosed(t, &e.Sessions)
}

// Each chunk is an action here, and the parser of chunks does not know that the prompt has opened the reasoning.
func TestAGivenReplyIsOneChunk(t *testing.T) {
	segments := contexts.Segments{Tokens: 100}
	a := newAgent(t, Config{Env: counting{}, Context: segments, Policy: speaksWith(t, render.Options{}, chatml("<think>\n"), "hm\n</think>\n\nsix")})
	played := playTask(t, a)
	_, end, err := a.Follow(t.Context(), solvedBy(played, 0), "given")
	require.NoError(t, err)
	require.Equal(t, played.Last().Transition.Action, end.Last().Transition.Action)
}
