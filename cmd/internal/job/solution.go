package job

import (
	"context"
	"fmt"

	"focus/rollout"
)

// checkSolution lets the environment and the rewards try the reference solution of a task. missing says that the last
// of these parts that is able to try a solution has found none in the task.
func (s *Source) checkSolution(ctx context.Context, t rollout.Task) (missing bool, err error) {
	checks := []func(context.Context, rollout.Task) (bool, error){s.Env.Abilities().CheckSolution}
	for _, r := range s.Rewards {
		checks = append(checks, r.CheckSolution)
	}
	for _, check := range checks {
		if check == nil {
			continue
		}
		found, err := check(ctx, t)
		if err != nil {
			return false, fmt.Errorf("%s: %w", t.Origin, err)
		}
		missing = !found
	}
	return missing, nil
}

// checkHacks lets the environment and the rewards try the known reward hacks on a task. played says that at least one
// hack could be tried.
func (s *Source) checkHacks(ctx context.Context, t rollout.Task) (played bool, err error) {
	checks := []func(context.Context, rollout.Task) (bool, error){s.Env.Abilities().CheckHacks}
	for _, r := range s.Rewards {
		checks = append(checks, r.CheckHacks)
	}
	for _, check := range checks {
		if check == nil {
			continue
		}
		fits, err := check(ctx, t)
		if err != nil {
			return true, fmt.Errorf("%s: %w", t.Origin, err)
		}
		played = played || fits
	}
	return played, nil
}
