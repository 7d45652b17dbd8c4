package job

import (
	"cmp"
	"context"
	"errors"

	"focus/cmd/internal/job/method"
	"focus/internal/batch/wiring"
	"focus/rollout"
)

// sourceChecker makes the checks at the start. It refuses a source that does not work with the policy, the search,
// the advantage estimator or the value model of its job. [Live.openSource] and [Live.openPlayer] fix their order.
type sourceChecker struct {
	plan      *Plan
	algorithm *Algorithm
	model     *OpenModel
}

// checkStrategy refuses a search strategy that does not work with the environment or the context manager of a source,
// or that needs a value model in a job without one. Some environments know how they can branch only after they have
// seen a task.
func (ck sourceChecker) checkStrategy(s *Source) error {
	return s.Plan.Config.Search.Under(wiring.CheckFit(ck.algorithm.Strategy, s.Env, s.agent.Context, ck.algorithm.Values.exists()))
}

// rehearse renders the first prompt and the prompt of a fold, and asks the value model for one value. So a chat
// template or a server that does not work is found before the job starts. A failure of the environment is no error
// here, because the job retries such failures.
func (ck sourceChecker) rehearse(ctx context.Context, from *Source) error {
	c := from.Plan.Config
	can := from.Player.Abilities()
	if can.Start == nil || can.Next == nil {
		if ck.algorithm.Values.python != nil {
			return c.Value.Under(ck.algorithm.Values.python.Rehearse(ctx, from.first.Messages))
		}
		if c.Value.Given() && !ck.algorithm.Values.valuesEveryNode() {
			return c.Value.Under(errors.New("the player cannot say what its next prompt is, so no value model can read it"))
		}
		return nil
	}
	if from.isFarTooLong(from.first, ck.model.Can.Window) {
		return nil // the rollouts report that the prompt is too long, without tokenizing all of it
	}
	return wiring.Rehearsal{
		Player: from.Player, Manager: from.agent.Context, Task: from.first, MayBeBad: c.Tasks.SkipBadRows,
		OfManager: c.underContext, OfPolicy: c.Policy.Under,
		AfterManager: func(s rollout.State, tools []rollout.ToolSchema) {
			from.Plan.warnOfLostTexts(from.agent.Context, s.Workspace, tools)
		},
		AtStart: func(s rollout.State) error {
			if ck.algorithm.Values.Try == nil {
				return nil
			}
			return c.Value.Under(ck.algorithm.Values.Try(ctx, s))
		},
	}.Run(ctx)
}

// rehearseCredit tries an advantage estimator in Python on made-up groups that have the shape and the rewards of a
// source's groups. state is what the search has left in its own check.
func (ck sourceChecker) rehearseCredit(ctx context.Context, from *Source, state string) error {
	r := method.Rehearsal{Task: from.first, Rollouts: cmp.Or(ck.algorithm.Strategy.Rollouts, 8), Turns: 3, Valued: ck.algorithm.Values.valuesEveryNode(), State: state}
	if from.Single {
		r.Turns = 1
	}
	for _, reward := range from.Rewards {
		r.Rewards = append(r.Rewards, reward.Name)
	}
	return ck.plan.Config.Credit.Under(method.RehearseCredit(ctx, ck.algorithm.Estimate.Method, r))
}
