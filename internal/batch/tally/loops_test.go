package tally

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/rollout"
)

func TestWhichRepliesCountAsLoops(t *testing.T) {
	again := func(n int) string { return strings.Repeat("ab", n/2) }
	other := func(n int) string { return strings.Repeat("x", n) }
	for name, c := range map[string]struct {
		text   string
		change func(*rollout.Turn)
		want   Loops
	}{
		"its second half":      {text: other(48) + again(48), want: Loops{1, 96, 0}},
		"less than half":       {text: other(52) + again(48)},
		"too short to tell":    {text: again(94)},
		"the advised size":     {text: other(9000) + again(3000), want: Loops{1, 12000, 0}},
		"it has left the loop": {text: again(200) + "x"},
		"the model ends it":    {text: again(200), change: func(t *rollout.Turn) { t.Finish = rollout.FinishStop }},
		"the key has cut it":   {text: again(16), change: func(t *rollout.Turn) { t.Looped = true }, want: Loops{1, 16, 1}},
		"notes":                {text: again(200), change: func(t *rollout.Turn) { t.Tag = rollout.TagFold }, want: Loops{1, 200, 0}},
		"segments": {text: again(10), want: Loops{1, 210, 0}, change: func(t *rollout.Turn) {
			t.Reply = &rollout.Message{Sampled: t.Sampled(), Earlier: &rollout.Message{Sampled: []rune(again(200))}}
		}},
	} {
		turn := rollout.NewTurn(rollout.NewTokens(1), rollout.Completion{Tokens: []rune(c.text), Finish: rollout.FinishLength})
		turn.Transition = &rollout.Transition{Done: true}
		if c.change != nil {
			c.change(turn)
		}
		var counters Counters
		for range 2 { // two branches share the turn
			counters.countLoops(new(rollout.State{}.WithTurn(turn)))
		}
		assert.Equal(t, c.want, counters.tally().Loops, name)
	}
}
