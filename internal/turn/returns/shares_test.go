package returns

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/rollout"
)

func TestSharesAddUpToTheReward(t *testing.T) {
	number := rapid.Ptr(rapid.Float64Range(-9, 9), true)
	rapid.Check(t, func(t *rapid.T) {
		transition := func() *rollout.Transition {
			return &rollout.Transition{Reward: number.Draw(t, "reward"), Outcome: number.Draw(t, "outcome")}
		}
		s := rollout.State{Given: []*rollout.Turn{{Transition: transition()}}}
		s = s.WithTurn(&rollout.Turn{Transition: transition()}, &rollout.Turn{})
		end := transition()
		end.Broke = rapid.Bool().Draw(t, "broke")
		if rapid.Bool().Draw(t, "settled") {
			s.Settled = end
		} else {
			s = s.WithTurn(&rollout.Turn{Transition: end})
		}
		shares := Shares{Judged: rapid.Bool().Draw(t, "judged")}
		if shares.Judged {
			s.Parts = []rollout.Part{{Weight: 2, Value: number.Draw(t, "part")}}
		}
		sum := shares.End(s)
		for turn := range s.Turns() {
			sum += shares.Step(turn)
		}
		want, scored := s.Reward()
		require.InDelta(t, want, sum, 1e-12)
		require.Equal(t, scored, shares.Outcome(s) != nil)
	})
}
