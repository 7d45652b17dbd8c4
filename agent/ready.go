package agent

import (
	"context"
	"errors"

	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

var errWritten = errors.New("the player renders its prompts itself, so a context manager cannot write into them: add the text to the messages instead")

// Ready lets the context managers fold s until a reply is due. It is the first half of a step, for a player that
// renders the prompt itself and then calls [Agent.Take]. It applies no limit of steps. spent is how much of
// MaxRolloutTokens is used.
//
// check, which may be nil, is asked when a reply is due. If it returns [policy.ErrContextFull], the managers are
// offered the fold of a full context. The returned state has ended if a fold has failed or has made no room.
func (a *Agent) Ready(ctx context.Context, e *Expansion, s rollout.State, spent int, check func(*rollout.State) error) (_ rollout.State, err error) {
	defer blame.InManager.Catch(&err)
	a, err = a.ForTask(&e.Task)
	if err != nil {
		return s, err
	}
	a = new(*a.playing(e))
	if a.cfg.MaxRolloutTokens > 0 {
		a.cfg.spent = spent - s.Generated()
	}
	for isDue := false; !isDue && !ended(&s); {
		st := a.newStep(&s, ordinaryReply)
		if err := st.prepare(); err != nil {
			if _, refused := errors.AsType[*policy.TemplateError](err); refused {
				break // the player gets this error when it renders the prompt
			}
			return s, err
		}
		err := st.run(ctx, func(context.Context) (err error) {
			if check != nil {
				err = check(&s)
			}
			isDue = err == nil
			return err
		})
		if err != nil {
			return s, err
		}
	}
	if pending := a.pendingTextOf(&s); pending.say != nil || pending.text != "" {
		return s, blame.Mark(blame.Job, errWritten)
	}
	return s, nil
}
