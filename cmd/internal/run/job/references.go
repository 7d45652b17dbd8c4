package job

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidwall/gjson"

	"focus/env/reward"
	"focus/internal/blame"
	"focus/internal/codetask"
	"focus/rollout"
)

// referenceChecker is an environment whose tasks can have a reference solution.
type referenceChecker interface {
	CheckReference(context.Context, rollout.Task) (solved bool, err error)
}

// checkReference refuses a task whose reference does not get 1, or for which doing nothing does not get 0.
// lacks says that such a task has no reference.
func (s *Source) checkReference(ctx context.Context, t rollout.Task) (lacks bool, err error) {
	solved := true
	if e, ok := s.Env.(referenceChecker); ok {
		solved, err = e.CheckReference(ctx, t)
	}
	for i, section := range s.Plan.Config.Reward {
		if section.Kind == "tests" && err == nil {
			solved, err = checkCode(ctx, s.Rewards[i], t)
		}
	}
	if err == nil {
		return !solved, nil
	}
	if blame.Of(err) != blame.Refused { // the row may be good
		err = blame.Mark(blame.Outage, err)
	}
	return false, fmt.Errorf("%s: %w", t.Origin, err)
}

// checkCode needs only one of the solutions of a row to pass, because the sets have some that no longer run.
func checkCode(ctx context.Context, r Reward, t rollout.Task) (solved bool, err error) {
	score := func(code string) (float64, error) {
		reply := []rollout.Message{{Role: rollout.RoleAssistant, Content: code}}
		got := r.Score(ctx, []reward.Sample{{Task: t, Completion: reply}})[0]
		switch {
		case got.Failure == nil:
			return *got.Value, nil
		case got.Failure.Cause == reward.CauseNoTruth:
			return 0, blame.Mark(blame.Refused, errors.New(got.Failure.Detail))
		}
		return 0, got.Failure
	}
	idle, err := score("")
	if err == nil && idle != 0 {
		err = blame.Mark(blame.Refused, fmt.Errorf("an empty reply gets %g", idle))
	}
	references := codetask.References(gjson.ParseBytes(t.Row))
	if err != nil || references == nil {
		return false, err
	}
	solved = slices.ContainsFunc(references, func(code string) bool {
		var got float64
		got, err = score(code)
		return err != nil || got == 1
	})
	if !solved {
		err = blame.Mark(blame.Refused, errors.New("no reference solution of the row passes its tests"))
	}
	return true, err
}
