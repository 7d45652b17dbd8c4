package agent

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
)

// addsAndNotes calls add in each turn of the task, and writes notes of 100 tokens in a fold.
func addsAndNotes(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	text := add(1)
	if strings.Contains(c.Text(), "Write the notes") {
		text = strings.Repeat("n", 99)
	}
	return append(scripted.Encode(text), scripted.IMEnd), nil
}

func summarizing(t *testing.T, trigger contexts.Trigger, maxNotes int) contexts.Manager {
	m, err := contexts.NewSummarize(contexts.SummarizeConfig{Trigger: trigger, MaxReplyTokens: maxNotes})
	require.NoError(t, err)
	return m
}

func TestAReplyFollowsEachFold(t *testing.T) {
	slowtest.Mark(t)
	eachTurn := contexts.Turns{}
	recent := contexts.KeepRecent{Base: contexts.Base{Trigger: eachTurn}}
	for _, m := range []contexts.Manager{summarizing(t, eachTurn, 100), summarizing(t, eachTurn, 5000), recent} {
		play := func(c Config) rollout.State {
			c.Policy = scripted.New(addsAndNotes)
			c.Context = m
			s := playTask(t, newAgent(t, c))
			require.Equal(t, rollout.TagTask, s.Last().Tag)
			require.Equal(t, s.ContextVersion, s.Last().ContextVersion, "the last context was never read")
			return s
		}
		for steps := 1; steps < 7; steps++ {
			s := play(Config{MaxSteps: steps, FinalAnswer: new(false)})
			require.Equal(t, (steps-1)/2, s.Compactions)
			require.Equal(t, steps, s.Steps())
			require.Equal(t, steps/2, play(Config{MaxSteps: steps}).Compactions, "the final answer follows the last step")
		}
		for tokens := 200; tokens < 360; tokens++ {
			s := play(Config{MaxSteps: 99, MaxRolloutTokens: tokens})
			require.Positive(t, s.Compactions)
			require.Equal(t, tokens, s.Generated())
		}
	}
}

func TestAFoldThatWasPutOffBeginsInAFullContext(t *testing.T) {
	play := func(m contexts.Manager, steps, tokens int) rollout.State {
		return playTask(t, newAgent(t, Config{
			Policy: scripted.NewWindow(addsAndNotes, 3000), Context: m, MaxSteps: steps, MaxRolloutTokens: tokens, FinalAnswer: new(false),
		}))
	}
	full := play(nil, 99, 0)
	require.Equal(t, rollout.StopContextFull, full.Reason())
	m := summarizing(t, contexts.PromptTokens{Max: 2900}, 500)
	s := play(m, 99, full.Generated()+200)
	require.Equal(t, 1, s.Folds())
	require.Equal(t, full.Len()+1, s.CompactedAt)

	s = play(m, full.Len()+1, full.Generated()+200)
	require.Equal(t, rollout.StopContextFull, s.Reason())
	require.Zero(t, s.Compactions, "no step is left after it")
}

func TestAStateThatIsPassedOnHasNotChanged(t *testing.T) {
	type state struct {
		n    int
		hook func()
	}
	var before any = state{1, func() {}}
	require.True(t, sameState(before, contexts.Result{State: before}.State))
	require.False(t, sameState(before, state{n: 2}))
}
