package contexts

import (
	"context"
	"errors"
	"slices"
	"strings"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/host/account"
	"focus/internal/turn/branchdata"
	"focus/internal/turn/content"
	"focus/rollout"
)

// ErrEnded says that a sub-agent's action has ended the episode of the task. Return it from Compact or from an
// operation: the rollout then ends with the reward of that action.
var ErrEnded = errors.New("the episode has ended")

const (
	noStepsLeft  = "Not run: no steps are left."
	episodeEnded = "The episode has ended."
)

// Act gives the action of a reply to the environment of the task, and returns what that answers. t must be the turn
// that [Compaction.Ask] has returned last, for a question with Acts that is [InOrder].
//
// The rollout goes on from the new state of the environment, whatever [Result].State says, and it gets the reward of
// the action. If the rollout has no step left, nothing runs, and the answer says so.
func (c *Compaction) Act(ctx context.Context, t *rollout.Turn) (_ []rollout.Message, err error) {
	asked := c.Asked
	recorded := asked.find(t)
	inOrder := asked.inOrder()
	switch {
	case asked != nil && asked.HasEnded:
		return nil, ErrEnded
	case c.OpenIDs != nil:
		return nil, errors.New("act: the tools of the task cannot run inside a reply: act only if OpenIDs is nil")
	case len(inOrder) == 0 || recorded != inOrder[len(inOrder)-1] || recorded.Kind() != rollout.SeparateTurn || t.Transition == nil:
		// Only the newest turn may act, because a replay repeats the actions in the order of the turns.
		return nil, errors.New("act: only the last turn of Ask can act, and only once: ask with Acts and the order InOrder")
	case asked.EnvIsClosed:
		return notRun(t.Transition.Action), nil
	}
	defer blame.InEnvironment.Catch(&err)
	defer account.Begin(ctx, account.Environment).End()
	session := env.Session{State: c.Rollout.Env, Workspace: c.Rollout.Workspace}
	if asked.HasActed {
		session = env.Session{State: asked.Env, Workspace: asked.Workspace}
	}
	action := t.Transition.Action
	session, answered, err := c.Agent.Env().Step(content.WithSampled(ctx, content.SampledOf(recorded, *t.Reply)), session, action)
	if err != nil {
		return nil, err
	}
	asked.HasActed = true
	asked.Env = session.State
	asked.Workspace = session.Workspace
	recorded.Transition = new(*answered)
	if answered.Action == nil {
		recorded.Transition.Action = action
	}
	if answered.Done {
		asked.HasEnded = true
		return answered.Observations, ErrEnded
	}
	return answered.Observations, nil
}

// TaskTools returns the tools that the environment offers now, which is after the last call of [Compaction.Act].
func (c *Compaction) TaskTools() []rollout.ToolSchema {
	for _, t := range slices.Backward(c.Asked.inOrder()) {
		if t.Transition != nil && t.Transition.Tools != nil {
			return t.Transition.Tools
		}
	}
	return c.Agent.Env().Abilities().ToolsIn(&c.Rollout)
}

// notRun returns the observations for a sub-agent's action that is not run, because the rollout has no steps left.
func notRun(action rollout.Action) (answers []rollout.Message) {
	calls, ok := action.(rollout.Calls)
	if !ok {
		return []rollout.Message{rollout.User(noStepsLeft)}
	}
	for _, call := range calls.Calls {
		answers = append(answers, rollout.ToolResult(call, noStepsLeft))
	}
	return answers
}

// Compaction returns the value through which a context tool can ask the policy, and act in the environment. Each of its
// questions is Separate, and costs no step. It has no Messages and no Prompt.
func (c OperationCall) Compaction() *Compaction {
	rs := c.Rollout
	return &Compaction{
		Seed: rs.Seed, State: rs.Env, Workspace: rs.Workspace, Rollout: rs, Agent: c.Agent, Tools: c.Agent.Tools(rs),
		Asked: branchdata.Get[*Asked](&rs), ofOperation: true,
	}
}

// afterQuestions turns the error of a context tool into a result for the model, if one of the tool's questions has
// caused it. The rollout would otherwise lose its reward for something that the model did.
func afterQuestions(done Operated, err error) (Operated, error) {
	if asked := branchdata.Get[*Asked](&done.Rollout); asked != nil && asked.HasEnded {
		return Operated{Rollout: done.Rollout, Result: episodeEnded}, nil
	}
	if full, ok := errors.AsType[*IncompleteError](err); ok && full.Stop != "" {
		return done, &Error{strings.Join(full.Reasons, "; ")}
	}
	return done, err
}
