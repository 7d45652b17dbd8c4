package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/host/pausetime"
	"focus/policy"
	"focus/rollout"
)

// sample asks the policy for the step's reply, or for the next segment of it.
func (st *step) sample(ctx context.Context, x *exchange) (*rollout.Turn, stopHit, error) {
	t, hit, err := x.generate(ctx)
	if errors.Is(err, policy.ErrContextFull) && st.open && st.reply.isUndisturbed(st.state) {
		return x.endAtWindow(), stopHit{}, nil
	}
	return t, hit, err
}

// generate samples one reply and makes a turn from it.
func (x *exchange) generate(ctx context.Context) (_ *rollout.Turn, _ stopHit, err error) {
	if err := checkPictureCount(x.Prompt.Tokens); err != nil {
		return nil, stopHit{}, err
	}
	sp := x.parameters()
	defer blame.InPolicy.Catch(&err)
	a := x.agent
	whose := origin(x.task, x.branch, x.Place)
	whose.TurnsBefore = policy.OriginOf(ctx).TurnsBefore
	gctx, cancel := a.requestContext(ctx, whose)
	defer cancel()
	started := time.Now()
	var from Replies = a.cfg.Policy
	if a.cfg.Replies != nil {
		from = a.cfg.Replies
	}
	earlier := x.askForArrays(&sp)
	c, hit, err := x.sampleToStop(gctx, from, &sp)
	if err != nil {
		return nil, hit, fmt.Errorf("turn %s of task %s, branch %q: %w", x.Place, x.task.ID, x.branch, a.asTimeout(ctx, err))
	}
	t := rollout.NewTurn(x.Prompt.Tokens, c)
	t.Tag = a.cfg.tag
	t.InPlace = a.cfg.inPlace
	t.Sampling = sp
	t.Looped = hit.looped
	t.Earlier = earlier
	if err := checkArrays(t); err != nil {
		return nil, hit, fmt.Errorf("turn %s of task %s, branch %q: %w", x.Place, x.task.ID, x.branch, err)
	}
	t.Timing = rollout.Timing{Started: started, Generate: time.Since(started)}
	// The log of replies has the time that the server first took for the reply. A resumed run reports that time, and
	// not the time to read the log.
	if !c.Started.IsZero() {
		t.Timing = rollout.Timing{Started: c.Started, Generate: c.Latency}
	}
	if a.cfg.scorer != nil {
		t.Anchor, err = a.anchor(gctx, t)
		if err != nil {
			return nil, hit, fmt.Errorf("score turn %s of task %s, branch %q: %w", x.Place, x.task.ID, x.branch, a.asTimeout(ctx, err))
		}
	}
	return t, hit, nil
}

// requestContext returns a context that has the origin of a request, and ends at its time limit.
func (a *Agent) requestContext(ctx context.Context, whose policy.Origin) (context.Context, context.CancelFunc) {
	cancel := func() {}
	switch paused := pausetime.Of(a.cfg.Replies, a.can.Control().PausedTime()); {
	case a.cfg.GenerateTimeout <= 0:
	case paused == nil:
		ctx, cancel = context.WithTimeout(ctx, a.cfg.GenerateTimeout)
	default:
		ctx, whose.Limit, cancel = pausetime.WithTimeout(ctx, paused, a.cfg.GenerateTimeout)
	}
	return policy.WithOrigin(ctx, whose), cancel
}

// asTimeout turns err into a timeout error if the generate timeout has passed. It is marked as an outage,
// so the group is left for a resume. Long replies reach the timeout first, and a group that was written
// without them would be biased towards short ones.
func (a *Agent) asTimeout(ctx context.Context, err error) error {
	if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return &policy.Error{
		Kind:   policy.KindTimeout,
		Server: fmt.Sprintf("%T", a.cfg.Policy),
		Detail: fmt.Sprintf("no reply within %s; raise agent.generate_timeout or leave it out", a.cfg.GenerateTimeout),
		Err:    blame.Mark(blame.Outage, err),
	}
}

// origin names a request by its rollout and turn. All rollouts of a task share a session in every
// epoch, because they share its prompt. Two sources can use the same id for different tasks.
func origin(task *rollout.Task, branch, place string) policy.Origin {
	key := string(task.Key())
	firstDraw := rollout.Task{ID: task.ID, Source: task.Source}
	return policy.Origin{Request: key + "-" + branch + "-" + place, Session: string(firstDraw.Key()), Key: key, Branch: branch, Place: place}
}
