package engine

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"focus/internal/host/account"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/rollout"
)

// HeaderOf returns the description of a policy that heads the log of replies. The policy's server must
// have been probed.
func HeaderOf(p policy.Policy) replies.Header {
	can := p.Abilities()
	d := can.Description
	return replies.Header{
		Weights: p.Version(), Model: d.Model, Window: can.Window, LogprobMode: d.LogprobMode,
		Tokenizer: d.TokenizerHash, Template: d.TemplateHash,
	}
}

// loggedPolicy answers requests from the log of replies, and asks the policy if the log has no answer. It counts the
// calls under way. The [policy.Origin] of a request must name its task.
type loggedPolicy struct {
	log    *replies.Log
	policy policy.Policy
	open   *atomic.Int64
	// paused is the ability PausedTime of the policy.
	paused func() time.Duration
}

func (l loggedPolicy) Generate(ctx context.Context, p policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	defer account.Begin(ctx, account.Request).End()
	l.open.Add(1)
	defer l.open.Add(-1)
	from := policy.OriginOf(ctx)
	c, f, err := l.log.Generate(ctx, cmp.Or(from.Key, from.Session), p.Tokens, sp, l.paused, func(begun []rollout.TokenID, sp rollout.SamplingParams) (rollout.Completion, *replies.Full, error) {
		prompt := p
		if begun != nil {
			prompt = policy.Prompt{Tokens: p.Tokens.Append(begun...), Covers: p.Covers, Exact: true}
		}
		c, err := l.policy.Generate(ctx, prompt, sp)
		return c, fullOf(err), err
	})
	if f != nil && err == nil {
		err = &policy.Error{Kind: policy.Kind(f.Kind), Server: f.Server, Status: f.Status, Detail: f.Detail, Err: fullError(f.Error)}
	}
	return c, err
}

func (l loggedPolicy) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	defer account.Begin(ctx, account.Request).End()
	l.open.Add(1)
	defer l.open.Add(-1)
	from := policy.OriginOf(ctx)
	return l.log.Score(cmp.Or(from.Key, from.Session), from.Request, prefix, ids, func() ([]float32, error) {
		return l.policy.Abilities().Score(ctx, prefix, ids)
	})
}

// PausedTime returns the total of the pauses that time limits leave out, or nil.
func (l loggedPolicy) PausedTime() func() time.Duration { return l.paused }

// Policy returns the policy that computes the scores of [agent.Agent.Score].
func (l loggedPolicy) Policy() policy.Policy { return l.policy }

// fullOf converts a [policy.ErrContextFull] into the form that the log of replies keeps. It returns nil
// for other errors.
func fullOf(err error) *replies.Full {
	e, ok := errors.AsType[*policy.Error](err)
	if !ok || !errors.Is(err, policy.ErrContextFull) {
		return nil
	}
	f := &replies.Full{Kind: string(e.Kind), Server: e.Server, Status: e.Status, Detail: e.Detail}
	if e.Err != nil {
		f.Error = e.Err.Error()
	}
	return f
}

// fullError is a [policy.ErrContextFull] that was read from the log of replies, with its original text.
type fullError string

func (e fullError) Error() string { return string(e) }
func (e fullError) Unwrap() error { return policy.ErrContextFull }
