package gateway

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// budgetOf returns a budget of so many tokens and 5 steps, in which a reply may have 100 tokens.
func budgetOf(tokens int) *budget {
	return &budget{room: func(spent int) int { return min(100, tokens-spent) }, maxSteps: 5}
}

func TestBudgetLetsARequestWaitOnlyIfARunningReplyDecidesItsLimit(t *testing.T) {
	for _, c := range []struct {
		name                            string
		tokens, running, steps, replies int
		wait                            bool
	}{
		{name: "nothing runs", tokens: 50, replies: 3},
		{name: "both replies fit", tokens: 200, running: 1, replies: 1},
		{name: "the running reply may leave less than a whole one", tokens: 199, running: 1, replies: 1, wait: true},
		{name: "the second choice may not fit", tokens: 299, running: 1, replies: 2, wait: true},
		{name: "the last step is still running", tokens: 1000, running: 1, steps: 5, replies: 1, wait: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := budgetOf(c.tokens)
			for range c.running {
				b.reserve(0)
			}
			require.Equal(t, c.wait, b.mustWait(c.steps, c.replies, 0))
		})
	}
}

func TestBudgetChargesWhatWasSampledAndWakesTheWaiting(t *testing.T) {
	b := budgetOf(150)
	reserved := b.reserve(0)
	require.Equal(t, 100, reserved)
	ended := b.nextEnd()
	require.Equal(t, ended, b.nextEnd(), "all requests wait for one channel")
	b.release(reserved)
	b.spend(70)
	<-ended
	require.Zero(t, b.reserved)
	require.Equal(t, 80, b.freeTokens())

	require.Empty(t, b.limitReached(4))
	require.Equal(t, rollout.StopMaxSteps, b.limitReached(5))
	b.spend(80)
	require.Equal(t, rollout.StopMaxTokens, b.limitReached(5))
}

func TestRequestsWithTheirOwnLimitsShareABudgetAtOnce(t *testing.T) {
	b := budgetOf(100)
	require.Equal(t, 40, b.reserve(40))
	require.False(t, b.mustWait(0, 1, 60))
	require.True(t, b.mustWait(0, 1, 61))
}
