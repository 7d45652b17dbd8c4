package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/internal/account"
	"focus/internal/giventext"
	"focus/internal/private"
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
	if len(a.manager.compactors) == 0 {
		return s, fmt.Errorf("compact task %s: the context manager %T does not compact", s.Task.ID, a.cfg.Context)
	}
	st := a.newStep(&s, ordinaryReply)
	if st.open {
		return s, nil
	}
	_ = st.prepare() // a compaction may remove what the template refuses
	for i := range a.manager.compactors {
		if err := st.fold(ctx, &a.manager.compactors[i], contexts.ReasonManual); !errors.Is(err, contexts.ErrDeclined) {
			return s, err
		}
	}
	return s, nil
}

// fold lets m compact the conversation. It returns contexts.ErrDeclined if m has neither changed it nor asked the policy.
func (st *step) fold(ctx context.Context, m *compactor, why contexts.Reason) error {
	defer account.Begin(ctx, account.Methods).End()
	s := st.state
	forced := why == contexts.ReasonThreshold && st.mustForce(m)
	if forced {
		why = contexts.ReasonManual
	}
	if why == contexts.ReasonThreshold && !st.fires(m) {
		return contexts.ErrDeclined
	}
	asked := &private.Asked{EnvIsClosed: st.isEnvClosed()}
	c := st.compaction(m, why)
	c.Rollout = private.WithAsked(&c.Rollout, asked)
	if forced {
		c.Rollout = c.Rollout.WithContextData(private.ForcedFoldKey, true)
	}
	res, err := m.Compact(ctx, *c)
	if n := len(asked.Turns); n > 0 {
		asked.Turns[n-1].SubAgents = asked.SubAgents
	}
	if err := st.takeSession(asked); err != nil {
		return err
	}
	if asked.HasActed {
		res.State = s.Env
	}
	all := rollout.Span{End: s.Messages.Len()}
	if bad, ok := errors.AsType[*contexts.IncompleteError](err); ok {
		st.appendFold(m, folds(s, bad.Turns, all, false))
		return st.endFoldFailed(ctx, bad)
	}
	if err != nil {
		return st.endIfRefused(ctx, fmt.Errorf("compact task %s, branch %q: %w", s.Task.ID, s.Branch, err))
	}
	for key, value := range res.Data {
		*s = s.WithContextData(key, value)
	}
	writes, _ := res.Data[giventext.WritesKey].([]giventext.Write)
	switch {
	case res.Unchanged && len(res.Turns) == 0:
		// To write is no fold, so the step goes on.
		return cmp.Or(st.writeAll(writes), contexts.ErrDeclined)
	case res.Unchanged:
		turns := folds(s, res.Turns, rollout.Span{}, false)
		st.appendFold(m, turns)
		st.setAside(turns, st.prompt.Tokens)
		st.agent.MarkCut(s) // a call of a question can have ended the rollout
		return st.writeAll(writes)
	}
	res.Replaced = cmp.Or(res.Replaced, all)
	if err := st.rewrite(m, &res); err != nil {
		return err
	}
	return st.writeAll(writes)
}

// mustForce reports whether a rehearsal still waits for the first fold of m, and there is a reply to fold.
func (st *step) mustForce(m *compactor) bool {
	if !st.agent.cfg.ForceFolds || st.open || st.agent.followsGiven || st.state.TurnsTaken() == 0 {
		return false
	}
	for r := range st.state.Rewrites.Backward() {
		if r.Manager == m.position {
			return false
		}
	}
	return true
}

// fires asks the trigger of m.
func (st *step) fires(m *compactor) bool {
	return m.ShouldCompact(private.AtPosition(st.state, m.position), st.prompt, st.agent)
}

// foldingAgent returns the agent from which a manager derives that of its questions.
func (st *step) foldingAgent() *Agent {
	if len(st.agent.cfg.Arrays) == 0 && st.response.limit == 0 && st.reserve() == 0 {
		return st.agent
	}
	a := new(*st.agent)
	// The prompt of a fold can begin with ids whose arrays the rollout has, and continue its training sequence.
	a.cfg.before = st.state.Backward()
	a.cfg.spent += st.reserve()
	return a
}

// compaction returns the argument for m.
func (st *step) compaction(m *compactor, why contexts.Reason) *contexts.Compaction {
	a, s := st.foldingAgent(), st.state
	c := &contexts.Compaction{
		Seed: editable(slices.Clone(s.Seed)), State: s.Env, Workspace: s.Workspace, Agent: a, Rollout: private.AtPosition(s, m.position), Reason: why,
		Prompt: st.prompt.Tokens, Tools: a.ToolsOf(s.Task), MaxPrompt: st.window.limit - st.needOf(st.window), MaxSequence: st.window.limit,
	}
	if last := lastInRow(s); last != nil && st.response.limit > 0 {
		limit := sequencePrompt(last.Context, s.Backward(), a.cfg.tag).Len() + st.response.limit
		c.MaxSequence = min(limit, cmp.Or(st.window.limit, limit))
	}
	if st.open {
		c.OpenIDs = append([]rollout.TokenID{}, shownIDs(s, st.reply.last)...)
	}
	if !m.noMessages {
		c.Messages = editable(c.Live().AppendTo(nil))
	}
	return c
}

// appendFold appends the turns of a compaction of m, and counts it, whether its notes were usable or not.
func (st *step) appendFold(m *compactor, turns []*rollout.Turn) {
	s := st.state
	*s = s.WithTurn(turns...)
	s.Compactions++
	if !st.costsStep(m.price, len(turns)) {
		s.FreeSteps++
	}
}

// endFoldFailed ends a rollout whose policy has written no usable notes.
func (st *step) endFoldFailed(ctx context.Context, bad *contexts.IncompleteError) error {
	a, s := st.agent, st.state
	s.Truncated = s.Truncated || bad.Truncated
	if slices.ContainsFunc(bad.Turns, a.endsAtPictureToken) {
		return a.end(ctx, s, rollout.StopPictureToken, nil)
	}
	return a.end(ctx, s, rollout.StopFoldFailed, &rollout.Failure{Class: rollout.FailureTask, Cause: "fold_failed", Detail: bad.Error()})
}

// folds returns copies of a fold's turns, with the fields that only the agent
// knows.
func folds(s *rollout.State, turns []*rollout.Turn, replaced rollout.Span, accepted bool) []*rollout.Turn {
	out := make([]*rollout.Turn, len(turns))
	for i, t := range turns {
		c := *t
		c.Tag, c.ContextVersion, c.Covers = rollout.TagFold, s.ContextVersion, 0
		if t.Kind() != rollout.SubAgentAction {
			c.Transition = nil
		}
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
		FinalInstruction: d.FinalInstruction, Seed: a.cfg.Seed, tag: d.Tag, spent: a.cfg.spent + d.Spent, scorer: a.cfg.scorer, before: a.cfg.before,
		inPlace: d.InPlace, MaxRepeatedTokens: a.cfg.MaxRepeatedTokens,
		UniqueCallIDs: a.cfg.UniqueCallIDs, EnvIgnoresSegments: a.cfg.EnvIgnoresSegments, Legacy: a.cfg.Legacy,
	}
	cfg.question = private.QuestionOf(&d)
	cfg.Stop = cfg.question.Stop
	cfg.spent += cfg.question.Spent
	cfg.scoreLog = a.cfg.scoreLog
	cfg.countScores = a.cfg.countScores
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
