package agent

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"focus/internal/base/blame"
	"focus/policy"
	"focus/rollout"
)

// nextSampling returns the sampling parameters of the next reply; false when the
// rollout has no tokens left.
func (a *Agent) nextSampling(s *rollout.State) (rollout.SamplingParams, bool) {
	sp := a.cfg.Sampling
	sp.MaxTokens, sp.StopIDs = a.cfg.MaxTokens, a.can.StopIDs
	if budget := a.cfg.MaxRolloutTokens; budget > 0 {
		sp.MaxTokens = min(sp.MaxTokens, budget-a.cfg.spent-s.Generated())
	}
	sp.Seed = rollout.DeriveSeed(strconv.FormatInt(a.cfg.Seed, 10), string(s.Task.Key()), s.Branch, strconv.Itoa(s.Len()), string(a.cfg.tag))
	return sp, sp.MaxTokens >= 1
}

// generate samples one reply and makes a turn from it.
func (a *Agent) generate(ctx context.Context, s *rollout.State, p policy.Prompt, sp rollout.SamplingParams) (*rollout.Turn, error) {
	gctx := ctx
	if a.cfg.GenerateTimeout > 0 {
		var cancel context.CancelFunc
		gctx, cancel = context.WithTimeout(ctx, a.cfg.GenerateTimeout)
		defer cancel()
	}
	gctx = policy.WithOrigin(gctx, origin(s))
	started := time.Now()
	var from Replies = a.cfg.Policy
	if a.cfg.Replies != nil {
		from = a.cfg.Replies
	}
	c, err := from.Generate(gctx, p, sp)
	if err != nil {
		return nil, fmt.Errorf("turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, a.asTimeout(ctx, err))
	}
	t := rollout.NewTurn(p.Tokens, c)
	t.Tag, t.Sampling, t.ContextVersion = a.cfg.tag, sp, s.ContextVersion
	t.Timing = rollout.Timing{Started: started, Generate: time.Since(started)}
	if !c.Started.IsZero() {
		t.Timing = rollout.Timing{Started: c.Started, Generate: c.Latency}
	}
	if a.cfg.scorer != nil {
		if t.Anchor, err = a.anchor(gctx, t); err != nil {
			return nil, fmt.Errorf("score turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, a.asTimeout(ctx, err))
		}
	}
	return t, nil
}

// asTimeout turns err into a timeout error if the generate timeout has passed. Long
// replies reach it first, so the group is left for a resume and not written without them.
func (a *Agent) asTimeout(ctx context.Context, err error) error {
	if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return &policy.Error{Kind: policy.KindTimeout, Server: fmt.Sprintf("%T", a.cfg.Policy), Detail: fmt.Sprintf("no reply within %s; raise agent.generate_timeout or leave it out", a.cfg.GenerateTimeout), Err: blame.Mark(blame.Outage, err)}
}

// origin names a request by its rollout and turn. All rollouts of a task share a
// session, because they share its prompt.
func origin(s *rollout.State) policy.Origin {
	key := string(s.Task.Key())
	return policy.Origin{Request: key + "-" + s.Branch + "-" + strconv.Itoa(s.Len()), Session: string(s.Task.ID), Key: key}
}
