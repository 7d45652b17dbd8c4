package returns

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestEarnedHasOnlyWhatCameBeforeATurn(t *testing.T) {
	paid := func(reward float64) *rollout.Turn {
		return &rollout.Turn{Tag: rollout.TagTask, Transition: &rollout.Transition{Reward: &reward}}
	}
	notes := func(penalty float64) *rollout.Turn { return &rollout.Turn{Tag: rollout.TagFold, Penalty: penalty} }
	subAgent := func(reward float64) *rollout.Turn {
		turn := paid(reward)
		turn.Tag = rollout.TagFold
		turn.Fold = &rollout.FoldConversation{}
		turn.Conversation = &rollout.Conversation{Number: -1}
		return turn
	}
	broken := paid(4)
	broken.Transition.Broke = true
	ofProgram := paid(4)
	ofProgram.Conversation = &rollout.Conversation{}

	type turns = []*rollout.Turn
	for name, c := range map[string]struct {
		shares       Shares
		given, turns turns
		want         []float64
	}{
		"steps":                   {turns: turns{paid(1), paid(2), paid(4)}, want: []float64{0, 1, 3}},
		"given turns":             {given: turns{paid(8)}, turns: turns{paid(1), paid(2)}, want: []float64{8, 9}},
		"rejected notes":          {turns: turns{paid(1), notes(-0.5), notes(0), paid(2)}, want: []float64{0, 1, 0.5, 0.5}},
		"the job's own reward":    {shares: Shares{Judged: true}, turns: turns{paid(1), notes(-0.5), paid(2)}, want: []float64{0, 0, -0.5}},
		"an environment's crash":  {turns: turns{paid(1), paid(2), broken}, want: []float64{0, 1, 3}},
		"sub-agents beside notes": {turns: turns{paid(1), notes(-0.5), subAgent(2), subAgent(4), paid(0)}, want: []float64{0, 1, 1, 3, 6.5}},
		"an agent program":        {turns: turns{notes(-0.5), notes(0), ofProgram}, want: []float64{0, 0, 0}},
	} {
		earned := c.shares.Earned(rollout.State{Given: c.given}.WithTurn(c.turns...))
		var got []float64
		for _, turn := range c.turns {
			got = append(got, earned[turn])
		}
		assert.Equal(t, c.want, got, name)
	}
}
