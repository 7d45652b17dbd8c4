package agent

import (
	"context"
	"fmt"
	"time"

	contexts "focus/context"
	"focus/internal/host/account"
	"focus/internal/turn/content"
	"focus/rollout"
)

// sideEffects are what the context manager has done while it answered an action.
type sideEffects struct {
	// asked has the questions that its tools have asked the policy. It is nil if the manager has no tools.
	asked *contexts.Asked
	// rewrite names the change if the action has rewritten the conversation.
	rewrite string
}

// act has the action of a reply answered. The context manager answers the calls of its own tools, and passes all else
// to the environment. The state then has the reply and the observations, and [step.record] must follow. After an
// error the state is unchanged.
func (st *step) act(ctx context.Context, reply *Taken) (sideEffects, error) {
	a, s := st.agent, st.state
	t := reply.Turn
	if err := st.chooseText(reply); err != nil {
		return sideEffects{}, applyError(s, err)
	}
	var done contexts.Applied
	st.addReply(&done.Rollout, reply)
	asked := st.askedByTools(t)
	a = a.openQuestions(&done.Rollout, asked)

	started := time.Now()
	manager := account.Begin(ctx, account.Methods)
	done, err := a.cfg.Context.Apply(content.WithSampled(ctx, content.SampledOf(t, *t.Reply)), done.Rollout, reply.Action, a, contexts.Ending(st.wantsAnswer()))
	manager.End()
	t.Timing.Apply = time.Since(started)
	if err != nil {
		return sideEffects{}, applyError(s, replyError{err, *t.Reply})
	}

	closeQuestions(&done.Rollout, asked, t)
	t.Transition = transitionOf(&done, reply)
	if err := checkRewards(t.Transition); err != nil {
		return sideEffects{}, fmt.Errorf("turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
	}
	st.agent.markChangeByTool(&done.Rollout, t, s.Env)
	*s = done.Rollout
	return sideEffects{asked: asked, rewrite: done.Effect}, nil
}

// transitionOf returns the answer to a reply, together with the reply's action.
func transitionOf(done *contexts.Applied, reply *Taken) *rollout.Transition {
	if done.Transition == nil {
		// The context manager has handled the action itself.
		return &rollout.Transition{Action: reply.Action, ByManager: true, Observations: answerOfManager(&done.Rollout, reply.Turn)}
	}
	if done.Transition.Action != nil {
		return done.Transition
	}
	own := new(*done.Transition)
	own.Action = reply.Action
	return own
}

// replyError is an error in answering a reply. The rollout does not get that turn, so a job takes the reply from here.
type replyError struct {
	error
	reply rollout.Message
}

func (e replyError) Unwrap() error { return e.error }

// Unanswered returns the reply.
func (e replyError) Unanswered() rollout.Message { return e.reply }

func applyError(s *rollout.State, err error) error {
	return fmt.Errorf("apply turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
}
