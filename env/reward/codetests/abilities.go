package codetests

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidwall/gjson"

	"focus/env/internal/hacks"
	"focus/env/reward"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/task/codetask"
	"focus/rollout"
)

// Sandbox says how the sandboxes are made. Its zero value works on a machine with user namespaces or Landlock.
// cmd.RegisterSandboxReward fills it from the section `sandbox` of a job.
type Sandbox = sandbox.Config

// withAbilities adds the settings and checks that a job needs for the reward `tests`.
func withAbilities(r reward.Reward) reward.Reward {
	r.Input = reward.Sample.Answer
	r.CodeTasks = true
	r.NoMistakeTurn = true
	r.CheckSolution = func(ctx context.Context, t rollout.Task) (bool, error) {
		found, err := checkSolution(ctx, r, t)
		return found, outageUnlessRefused(err)
	}
	r.CheckHacks = func(ctx context.Context, t rollout.Task) (bool, error) {
		return true, outageUnlessRefused(checkHacks(ctx, r, t))
	}
	return r
}

// outageUnlessRefused marks an error of a check as an outage, unless the row itself was refused. That keeps a row from
// being listed as bad because a sandbox does not start.
func outageUnlessRefused(err error) error {
	if blame.Of(err) == blame.Refused {
		return err
	}
	return blame.Mark(blame.Outage, err)
}

// checkHacks refuses a row if a known hack gets a reward.
func checkHacks(ctx context.Context, r reward.Reward, t rollout.Task) error {
	tests, err := testsOf(t)
	if err != nil {
		return blame.Mark(blame.Refused, err)
	}
	return hacks.Check(knownHacks(tests), func(h hacks.Hack) (float64, error) {
		return scoreCode(ctx, r, t, "```python\n"+h.Code+"```")
	})
}

func knownHacks(tests rowTests) []hacks.Hack {
	texts := append([]string{tests.reference}, tests.Asserts...)
	for _, name := range tests.Names {
		texts = append(texts, name+"()")
	}
	return hacks.Known(texts...)
}

// checkSolution refuses a row unless an empty reply gets 0 and one of its reference solutions gets 1.
func checkSolution(ctx context.Context, r reward.Reward, t rollout.Task) (found bool, err error) {
	empty, err := scoreCode(ctx, r, t, "")
	if err != nil {
		return false, err
	}
	// Tests that an empty reply passes, such as tests that expect no output, would reward doing nothing.
	if empty != 0 {
		return false, blame.Mark(blame.Refused, fmt.Errorf("an empty reply gets %g", empty))
	}
	solutions := codetask.References(gjson.ParseBytes(t.Row))
	if solutions == nil {
		return false, nil
	}
	for _, code := range solutions {
		value, err := scoreCode(ctx, r, t, code)
		// One reference solution that passes is enough, because the data sets have some solutions that no longer run.
		if err != nil || value == 1 {
			return true, err
		}
	}
	return true, blame.Mark(blame.Refused, errors.New("no reference solution of the row passes its tests"))
}

// scoreCode returns the reward of a reply that consists of code.
func scoreCode(ctx context.Context, r reward.Reward, t rollout.Task, code string) (float64, error) {
	reply := []rollout.Message{{Role: rollout.RoleAssistant, Content: code}}
	got := r.Score(ctx, []reward.Sample{{Task: t, Completion: reply}})[0]
	switch {
	case got.Failure == nil:
		return *got.Value, nil
	case got.Failure.Cause == reward.CauseNoTruth:
		// The tests cannot be used, as when they import a missing package. That is a fault of the row.
		return 0, blame.Mark(blame.Refused, errors.New(got.Failure.Detail))
	}
	return 0, got.Failure
}
