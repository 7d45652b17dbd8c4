package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/rollout"
)

// Compact lets the context manager compact the conversation; of a list, the first one that does not
// decline. If all decline, or a reply in segments is open, s does not change. If a fold gives no usable
// summary, the rollout ends as fold_failed and keeps the turns of the fold.
func (a *Agent) Compact(ctx context.Context, s rollout.State) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	if len(a.compactors) == 0 {
		return s, fmt.Errorf("compact task %s: the context manager %T does not compact", s.Task.ID, a.cfg.Context)
	}
	if a.openSegment(&s) != nil {
		return s, nil
	}
	p, _ := a.prepare(&s, a.ToolsOf(s.Task)) // a compaction may remove what the template refuses
	for i := range a.compactors {
		if err := a.compact(ctx, &s, &a.compactors[i], &p, contexts.ReasonManual); !errors.Is(err, contexts.ErrDeclined) {
			return s, err
		}
	}
	return s, nil
}

// compact lets m compact the conversation whose prompt is p. It returns contexts.ErrDeclined if m has neither
// changed the conversation nor asked the policy.
func (a *Agent) compact(ctx context.Context, s *rollout.State, m *compactor, p *policy.Prompt, why contexts.Reason) error {
	c := contexts.Compaction{
		Seed: editable(slices.Clone(s.Seed)), State: s.Env, Workspace: s.Workspace, Agent: a.folding(s).seenBy(m), Rollout: *s, Reason: why,
		Prompt: p.Tokens, Tools: a.ToolsOf(s.Task), MaxPrompt: a.maxPrompt(), MaxSequence: a.maxSequence(s),
	}
	if a.openSegment(s) != nil {
		c.OpenIDs = append([]rollout.TokenID{}, shownIDs(s)...)
	}
	if !m.noMessages {
		c.Messages = editable(c.Live().AppendTo(nil))
	}
	res, err := m.Compact(ctx, c)
	all := rollout.Span{End: s.Messages.Len()}
	if bad, ok := errors.AsType[*contexts.IncompleteError](err); ok {
		a.appendFold(s, m, folds(s, bad.Turns, all, false))
		return a.endFoldFailed(ctx, s, bad)
	}
	if err != nil {
		return a.endIfRefused(ctx, s, fmt.Errorf("compact task %s, branch %q: %w", s.Task.ID, s.Branch, err))
	}
	for key, value := range res.Data {
		*s = s.WithContextData(key, value)
	}
	switch {
	case res.Unchanged && len(res.Turns) == 0:
		return contexts.ErrDeclined
	case res.Unchanged:
		a.appendFold(s, m, folds(s, res.Turns, rollout.Span{}, false))
		return nil
	}
	res.Replaced = cmp.Or(res.Replaced, all)
	return a.rewrite(s, m, p, &res)
}

// rewrite gives s the conversation that m has made of the one whose prompt is p.
func (a *Agent) rewrite(s *rollout.State, m *compactor, p *policy.Prompt, res *contexts.Result) (err error) {
	rewrite := a.rewriteOf(s, m, res)
	rewrite.Before = p.Tokens.Len()
	state := res.State
	if r, ok := m.Compactor.(contexts.Reliever); ok {
		state, err = r.Relieve(state)
		if err != nil {
			return fmt.Errorf("relieve task %s, branch %q: %w", s.Task.ID, s.Branch, err)
		}
	}
	a.appendFold(s, m, folds(s, res.Turns, res.Replaced, true))
	s.Env = state
	s.CompactedAt = s.Len()
	messages := withoutEditedIDs(res.Messages, s, s.ContextVersion)
	if a.openSegment(s) != nil {
		messages = append(messages, a.shownReply(s, res.OpenIDs))
	}
	*s = s.Rewritten(messages)
	a.recordRewrite(s, rewrite)
	return nil
}

// appendFold appends the turns of a compaction of m, and counts it, whether its notes were usable or not.
func (a *Agent) appendFold(s *rollout.State, m *compactor, turns []*rollout.Turn) {
	costsStep := !m.noStep || m.stepIfAsked && len(turns) > 0 && a.canSpareStep(s)
	*s = s.WithTurn(turns...)
	s.Compactions++
	if !costsStep {
		s.FreeSteps++
	}
}

// canSpareStep reports whether a reply follows if a compaction takes a step. An open reply needs its own step: it was
// not asked for as the final answer.
func (a *Agent) canSpareStep(s *rollout.State) bool {
	left := a.cfg.MaxSteps - a.steps(s)
	return left > 1 || left == 1 && *a.cfg.FinalAnswer && a.openSegment(s) == nil
}

// endFoldFailed ends a rollout whose policy has written no usable notes.
func (a *Agent) endFoldFailed(ctx context.Context, s *rollout.State, bad *contexts.IncompleteError) error {
	s.Truncated = s.Truncated || bad.Truncated
	if slices.ContainsFunc(bad.Turns, a.endsAtPictureToken) {
		return a.end(ctx, s, rollout.StopPictureToken, nil)
	}
	return a.end(ctx, s, rollout.StopFoldFailed, &rollout.Failure{Class: rollout.FailureTask, Cause: "fold_failed", Detail: bad.Error()})
}

// endContextFull ends a rollout whose prompt leaves no room for a reply.
func (a *Agent) endContextFull(ctx context.Context, s *rollout.State, err error) error {
	if errors.Is(err, errResponseFull) {
		return a.end(ctx, s, rollout.StopMaxTokens, nil) // a larger window would not help
	}
	if s.Len() == 0 && a.cfg.tag == rollout.TagTask {
		if p, perr := a.Next(*s); perr == nil && a.can.Window > 0 && p.Tokens.Len() >= a.can.Window {
			err = fmt.Errorf("the prompt has %d tokens, and the model's window is %d", p.Tokens.Len(), a.can.Window)
		}
		err = fmt.Errorf("%w: %s", err, shortenPrompt)
	}
	return a.end(ctx, s, rollout.StopContextFull, &rollout.Failure{Class: rollout.FailureTask, Cause: "context_full", Detail: err.Error()})
}

// folds returns copies of a fold's turns, with the fields that only the agent
// knows.
func folds(s *rollout.State, turns []*rollout.Turn, replaced rollout.Span, accepted bool) []*rollout.Turn {
	out := make([]*rollout.Turn, len(turns))
	for i, t := range turns {
		c := *t
		c.Tag, c.Transition, c.ContextVersion, c.Covers = rollout.TagFold, nil, s.ContextVersion, 0
		c.Accepted, c.Replaced = accepted, replaced
		if !t.InPlace {
			c.Fold = sharingQuotes(t.Fold, s.Messages)
		} else if last := s.Last(); last != nil && t.Extends(last) {
			c.ContextVersion = last.ContextVersion // an earlier manager of a list may have made a newer one
		}
		out[i] = &c
	}
	return out
}

// Derive returns an agent with the same policy and another environment, which
// writes the summary of a fold. It cannot fold its own context.
func (a *Agent) Derive(e env.Env, d contexts.Derivation) (contexts.Runner, error) {
	if contexts.Compacts(d.Context) {
		return nil, fmt.Errorf("agent: the agent of a fold cannot compact its context, but the context manager %T does", d.Context)
	}
	cfg := Config{
		Policy: a.cfg.Policy, Replies: a.cfg.Replies, Env: e, Context: d.Context, Sampling: a.cfg.Sampling, Arrays: a.cfg.Arrays,
		MaxSteps: d.MaxSteps, MaxTokens: d.MaxTokens, GenerateTimeout: d.GenerateTimeout,
		MaxParseFailures: a.cfg.MaxParseFailures, MaxRolloutTokens: a.cfg.MaxRolloutTokens, MaxResponseTokens: a.cfg.MaxResponseTokens,
		FinalInstruction: d.FinalInstruction, Seed: a.cfg.Seed, tag: d.Tag, spent: d.Spent, scorer: a.cfg.scorer, before: a.cfg.before,
		inPlace: d.InPlace, MaxRepeatedTokens: a.cfg.MaxRepeatedTokens, UniqueCallIDs: a.cfg.UniqueCallIDs,
	}
	// Use the same parser if it can read whole replies.
	tools := len(e.Abilities().Tools) > 0
	kinds := a.cfg.Parser.Abilities().Kinds
	if slices.Contains(kinds, rollout.ActionText) && (!tools || slices.Contains(kinds, rollout.ActionToolCalls)) {
		cfg.Parser = a.cfg.Parser
	}
	if d.Sampling != nil {
		cfg.Sampling = *d.Sampling
	}
	if cfg.MaxSteps == 0 {
		cfg.MaxSteps = a.cfg.MaxSteps
	}
	if cfg.GenerateTimeout == 0 {
		cfg.GenerateTimeout = a.cfg.GenerateTimeout
	}
	if cfg.tag == "" {
		cfg.tag = rollout.TagFold
	}
	return New(cfg)
}
