package codetests

import (
	"context"

	"golang.org/x/sync/semaphore"

	"focus/env/reward"
	"focus/internal/config/defaults"
	"focus/internal/sandbox"
)

// withoutSandbox returns the reward for the coordinator of a run on many machines, which opens no sandboxes. Its Check
// reads the rows, and returns [sandbox.ErrElsewhere] where it would have to run their tests.
func withoutSandbox(c Config) reward.Reward {
	s := &scorer{
		Config:  defaults.Fill(c),
		openBox: func(context.Context) (box, error) { return nil, sandbox.ErrElsewhere },
		slots:   semaphore.NewWeighted(1),
	}
	return withAbilities(reward.Reward{Name: "tests", Score: s.score, Check: s.check, Close: func() error { return nil }})
}
