package job

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/internal/config"
)

func (k rewardKeys) HasWeight() bool { return k.Weight != 0 }

func TestAnObserverRaisesNoLimit(t *testing.T) {
	r := withReward(answering, new(calls).length)
	config.RegisterDefaults(&r.Rewards, "long", "", rewardKeys{Weight: 1}, func(_ Deps, c rewardKeys) (Reward, error) {
		return Reward{Name: "long", Score: new(calls).length, MaxTokens: 9000, Weight: c.Weight}, nil
	})
	for weight, want := range []int{0, 9000} {
		l := opened(t, r, questions(t, fmt.Sprintf("[tested, {kind: long, weight: %d}]", weight)))
		assert.Equal(t, want, l.Sources[0].agent.MaxTokens)
	}
}
