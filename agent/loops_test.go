package agent

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// With a limit of 16, the model's loopingReply is cut to cutReply.
const (
	cutReply     = "So: abc;abc;abc;abc;"
	loopingReply = cutReply + "abc;ab END 7"
)

func requireCutAtLoop(t *testing.T, s rollout.State) {
	t.Helper()
	var ids []rollout.TokenID
	for turn := range s.Turns() {
		ids = append(ids, turn.Sampled()...)
		require.Len(t, turn.Logprobs, len(turn.Sampled()))
		require.Equal(t, 16, turn.Sampling.MaxRepeated)
	}
	require.Equal(t, scripted.Encode(cutReply), ids)
	require.Equal(t, cutReply, s.Episode().Replies[0].Content)
	require.True(t, s.Truncated)
	require.Equal(t, rollout.StopMaxTokens, s.Reason())
}

func TestALoopIsCutAtOneIDHoweverItIsSampled(t *testing.T) {
	managers := map[string]contexts.Manager{"whole": contexts.AppendOnly{}, "segments that end at a text": segmentsOf(50, ";")}
	for _, n := range []int{1, 3, 10, 19, 21} {
		managers[fmt.Sprint("steps of ", n)] = segmentsOf(n)
		managers[fmt.Sprint("segments of ", n)] = segmentsOf(n, "never")
	}
	for name, manager := range managers {
		for _, stop := range [][]string{nil, {"END"}} {
			t.Run(fmt.Sprint(name, stop), func(t *testing.T) {
				w := newWriter(loopingReply)
				w.ignoresStops = stop == nil
				c := Config{Policy: w, Env: counting{}, Context: manager, Stop: stop, MaxSteps: 40, MaxRepeatedTokens: 16}
				s := playTask(t, newAgent(t, c))
				requireCutAtLoop(t, s)
				if strings.HasSuffix(name, "a text") {
					require.Equal(t, 4, s.Len())
				}
			})
		}
	}
}

func TestALoopIsFoundAcrossRewritesInsideItsReply(t *testing.T) {
	rest := loopingReply
	pol := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		ids := scripted.Encode(rest)
		rest = rest[8:]
		return ids, nil
	})
	forget := deciding{decide: func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Messages, OpenIDs: []rollout.TokenID{'x'}, Unchanged: c.OpenIDs == nil}, nil
	}}
	s := playDeciding(t, Config{Policy: pol, Env: counting{}, MaxRepeatedTokens: 16}, rollout.Task{}, segmentsOf(8), forget)
	requireCutAtLoop(t, s)
	require.Len(t, rollout.Regions(s.Turns()), 3)
}

func TestAStopStringThatEndsWithTheLoopWins(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: newWriter(loopingReply), Env: counting{}, Stop: []string{cutReply}, MaxRepeatedTokens: 16}))
	require.Equal(t, scripted.Encode(cutReply), s.Last().Sampled())
	require.False(t, s.Truncated)
}

func TestAPrefillIsNoPartOfALoop(t *testing.T) {
	for _, manager := range []contexts.Manager{contexts.AppendOnly{}, segmentsOf(5), segmentsOf(5, "never")} {
		a := newAgent(t, Config{Policy: newWriter(loopingReply), Env: counting{}, Context: manager, MaxRepeatedTokens: 16})
		s, err := a.Start(t.Context(), rollout.Task{Prefill: "So: abc"}, "0")
		require.NoError(t, err)
		s, err = a.Run(t.Context(), s)
		require.NoError(t, err)
		require.Equal(t, cutReply+"abc", s.Episode().Replies[0].Content)
	}
}

func TestTheNotesOfAFoldAreCutAtTheirLoop(t *testing.T) {
	a := newAgent(t, Config{Policy: newWriter(loopingReply), MaxRepeatedTokens: 16})
	fold, err := a.Derive(counting{}, contexts.Derivation{Sampling: new(rollout.DefaultSampling())})
	require.NoError(t, err)
	notes := playTask(t, fold.(*Agent)).Last()
	require.Equal(t, scripted.Encode(cutReply), notes.Sampled())
	require.Equal(t, rollout.FinishLength, notes.Finish)
}
