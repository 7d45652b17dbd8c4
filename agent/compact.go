package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/internal/host/account"
	"focus/internal/turn/branchdata"
	"focus/rollout"
)

// Compact lets the context manager compact the conversation; of a list, the first one that does not
// decline. If all decline, or a reply in segments is open, the conversation does not change. If a fold gives no usable
// summary, the rollout keeps its turns, and goes on unfolded or ends as fold_failed; see [Config].MaxFoldFailures.
//
// A rollout that has ended keeps its turns, its stop reason and its reward. Only its conversation changes.
//
// instructions say what the notes should pay attention to, and may be empty; see [contexts.Compaction].Instructions.
func (a *Agent) Compact(ctx context.Context, s rollout.State, instructions string) (rollout.State, error) {
	a, err := a.ForTask(&s.Task)
	if err != nil {
		return s, err
	}
	if len(a.manager.compactors) == 0 {
		return s, fmt.Errorf("compact task %s: the context manager %T does not compact", s.Task.ID, a.cfg.Context)
	}
	after := s
	err = a.compactByHand(ctx, &after, instructions)
	switch {
	case !s.Done(), after.Len() == s.Len() && after.Stop == s.Stop && after.Settled == s.Settled:
		return after, err
	case after.ContextVersion > s.ContextVersion:
		// The last turn says how the rollout has ended, so the notes must not follow it.
		return s.Rewritten(after.Messages.AppendTo(nil)), err
	}
	return s, err
}

// compactByHand offers s to each manager, until one does not decline.
func (a *Agent) compactByHand(ctx context.Context, s *rollout.State, instructions string) error {
	if chainOf(s).isOpen() {
		return a.finishChain(ctx, s, instructions)
	}
	for i := range a.manager.compactors {
		st := a.newStep(s, ordinaryReply)
		if st.open {
			return nil
		}
		st.instructions = instructions
		_ = st.prepare() // a compaction may remove what the template refuses
		err := st.fold(ctx, &a.manager.compactors[i], contexts.ReasonManual)
		if err == nil {
			return a.finishChain(ctx, s, instructions)
		}
		if !errors.Is(err, contexts.ErrDeclined) && !errors.Is(err, errOnlyAsked) {
			return err
		}
	}
	return nil
}

// errOnlyAsked says that a manager has asked the policy, and has then declined or its notes were discarded. The
// rollout has got those turns.
var errOnlyAsked = errors.New("the context manager has asked, and then declined")

// fold lets m compact the conversation. It returns contexts.ErrDeclined if m has neither changed it nor asked the policy.
func (st *step) fold(ctx context.Context, m *compactor, why contexts.Reason) error {
	defer account.Begin(ctx, account.Methods).End()
	forced := why == contexts.ReasonThreshold && st.mustForce(m)
	if forced {
		why = contexts.ReasonManual
	}
	if why == contexts.ReasonThreshold && !st.fires(m) {
		return contexts.ErrDeclined
	}
	st.reason = why
	c := st.compaction(m, why)
	c.Forced = forced
	st.offerPlan(m, c)
	res, err := m.Compact(ctx, *c)
	if turns := c.Asked.Close(); len(turns) > 0 {
		last := turns[len(turns)-1]
		if c.Asked.SubAgents != nil {
			last.SubAgents = c.Asked.SubAgents
		}
		if c.Asked.HasEnded && last.Kind() == rollout.SubAgentAction {
			// The episode is over, so the model reads nothing of what the manager has made of that.
			res, err = contexts.Result{Unchanged: true, Turns: turns}, nil
		}
	}
	if err := st.takeSession(c.Asked); err != nil {
		return err
	}
	// The tools that a sub-agent has left count once its turns have joined the rollout, however the fold ends.
	defer st.agent.takeTools(st.state, c.Asked.Turns...)
	if err != nil {
		return st.takeFailure(ctx, m, c, err)
	}
	stepsBefore := foldSteps(st.state)
	err = st.takeResult(m, c.Asked, &res)
	switch {
	case err != nil && !errors.Is(err, contexts.ErrDeclined):
		return err
	case res.Again:
		return st.extendChain(m, stepsBefore)
	}
	st.endChain()
	return err
}

// takeFailure goes on after the compaction of m has returned an error.
func (st *step) takeFailure(ctx context.Context, m *compactor, c *contexts.Compaction, err error) error {
	s, asked := st.state, c.Asked
	if bad, ok := errors.AsType[*contexts.IncompleteError](err); ok {
		bad = new(*bad) // the manager may share its error between rollouts
		bad.Turns = st.turnsOfFold(m, asked, bad.Turns)
		if st.mayGoOnUnfolded(m, c, bad) {
			return st.discardNotes(m, bad)
		}
		st.appendFold(m, folds(s, bad.Turns, rollout.Span{End: s.Messages.Len()}, false))
		st.endChain()
		return st.endFoldFailed(ctx, bad)
	}
	if errors.Is(err, contexts.ErrDeclined) {
		st.endChain()
	}
	if turns := st.turnsOfFold(m, asked, nil); len(turns) > 0 && errors.Is(err, contexts.ErrDeclined) {
		free := *m
		free.cost = noStep
		st.appendQuestions(&free, turns)
		return errOnlyAsked
	}
	if err := st.endIfRefused(ctx, fmt.Errorf("compact task %s, branch %q: %w", s.Task.ID, s.Branch, err)); err != nil {
		return err // a chain stays open, so another try makes the same call
	}
	st.endChain()
	return nil
}

// takeResult applies what the compaction of m has returned.
func (st *step) takeResult(m *compactor, asked *contexts.Asked, res *contexts.Result) error {
	s := st.state
	if !res.Unchanged && len(res.Messages) == 0 && len(s.Seed) > 0 {
		return fmt.Errorf("compact task %s, branch %q: %w", s.Task.ID, s.Branch, emptyResultError{})
	}
	st.completeResult(m, asked, res)
	for key, value := range res.Data {
		*s = s.WithContextData(key, value)
	}
	switch {
	case res.Unchanged && len(res.Turns) == 0:
		// To write is no fold, so the step goes on.
		return cmp.Or(st.writeAll(res.Writes), contexts.ErrDeclined)
	case res.Unchanged:
		st.appendQuestions(m, res.Turns)
	default:
		if err := st.rewrite(m, res); err != nil {
			return err
		}
		st.setFoldFailures(m, 0)
	}
	return st.writeAll(res.Writes)
}

// appendQuestions appends the turns of a compaction that has left the conversation as it was.
func (st *step) appendQuestions(m *compactor, asked []*rollout.Turn) {
	turns := folds(st.state, asked, rollout.Span{}, false)
	st.appendFold(m, turns)
	st.setAside(turns, st.prompt.Tokens)
	st.agent.MarkCut(st.state) // a call of a question can have ended the rollout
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
	return st.planNeedsTokens(m) || m.ShouldCompact(branchdata.AtPosition(st.state, m.position), st.prompt, st.agent)
}

// foldingAgent returns the agent from which a manager derives that of its questions.
func (st *step) foldingAgent(asked *contexts.Asked) *Agent {
	a := st.agent.recordingIn(asked)
	if len(a.cfg.Arrays) == 0 && st.response.limit == 0 && st.reserve() == 0 {
		return a
	}
	// The prompt of a fold can begin with ids whose arrays the rollout has, and continue its training sequence.
	a.cfg.before = st.state.Backward()
	a.cfg.spent += st.reserve()
	return a
}

// compaction returns the argument for m.
func (st *step) compaction(m *compactor, why contexts.Reason) *contexts.Compaction {
	asked := st.newAsked(&st.budget)
	a, s := st.foldingAgent(asked), st.state
	c := &contexts.Compaction{
		Seed: editable(slices.Clone(s.Seed)), State: s.Env, Workspace: s.Workspace, Agent: a, Rollout: branchdata.AtPosition(s, m.position), Reason: why,
		Prompt: st.prompt.Tokens, Tools: a.toolsIn(s), MaxPrompt: st.window.limit - st.tokensForReply(st.window), MaxSequence: st.window.limit,
		Asked: asked, Instructions: st.instructions,
	}
	if last := lastInRow(s); last != nil && st.response.limit > 0 {
		limit := sequencePrompt(last.Context, s.Backward(), a.cfg.tag).Len() + st.response.limit
		c.MaxSequence = min(limit, cmp.Or(st.window.limit, limit))
	}
	if st.open {
		c.OpenIDs = append([]rollout.TokenID{}, shownIDs(s, st.reply.last)...)
	}
	if !m.can.NoMessages {
		c.Messages = editable(c.Live().AppendTo(nil))
	}
	return c
}

// appendFold appends the turns of a compaction of m, and counts it, whether its notes were usable or not.
func (st *step) appendFold(m *compactor, turns []*rollout.Turn) {
	s := st.state
	*s = s.WithTurn(turns...)
	s.Compactions++
	if chainOf(s).paid || !st.costsStep(m.cost, len(turns)) {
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
		c.ToolChanges = s.ToolChanges
		if t.Kind() != rollout.SubAgentAction {
			c.Transition = nil
		}
		c.Accepted, c.Replaced = accepted, replaced
		if !t.InPlace {
			c.Fold = sharingQuotes(t.Fold, s.Messages)
		} else if last := s.Last(); last != nil && t.Extends(last) {
			// An earlier manager of a list, or a change of tools, may have made a newer version.
			c.ContextVersion, c.ToolChanges = last.ContextVersion, last.ToolChanges
		}
		out[i] = &c
	}
	return out
}

// question has what only the agent of a fold needs of its [contexts.Derivation].
type question struct {
	begin        string
	beginsAnswer bool
	skipped      int
	// reasonsFreely says that MaxTokens counts only the ids after the reasoning.
	reasonsFreely bool
	callsAfter    *rollout.State
	// record gets the turns of [Agent.Run]. It is nil if the caller records them.
	record *contexts.Asked
}

// Derive returns an agent with the same policy and another environment, which
// writes the summary of a fold. It cannot fold its own context.
func (a *Agent) Derive(e env.Env, d contexts.Derivation) (contexts.Runner, error) {
	if hasTrigger(d.Context) {
		return nil, fmt.Errorf("agent: the agent of a fold cannot compact its context, but the context manager %T does", d.Context)
	}
	cfg := a.cfg.withoutTaskSettings()
	cfg.Env = e
	cfg.Context = d.Context
	cfg.MaxSteps = cmp.Or(d.MaxSteps, cfg.MaxSteps)
	cfg.MaxTokens = d.MaxTokens
	cfg.GenerateTimeout = cmp.Or(d.GenerateTimeout, cfg.GenerateTimeout)
	cfg.FinalInstruction = d.FinalInstruction
	cfg.tag = cmp.Or(d.Tag, rollout.TagFold)
	cfg.spent += d.Spent
	cfg.inPlace = d.InPlace
	cfg.question = &question{skipped: d.Skipped, callsAfter: d.CallsAfter}
	switch a.stretchOf(&d) {
	case contexts.StretchReasoning:
		cfg.question.reasonsFreely = true
	case contexts.StretchReply:
		cfg.MaxTokens = 0
	case contexts.NoStretch:
	}
	if !d.Unrecorded {
		cfg.question.record = a.cfg.asked
	}
	if q := d.Question; q != nil {
		cfg.question.begin = q.Begin
		cfg.question.beginsAnswer = q.BeginsAnswer
		cfg.Stop = q.Stop
	}
	// Use the same parser if it can read whole replies.
	tools := len(e.Abilities().Tools) > 0
	kinds := a.cfg.Parser.Abilities().Kinds
	if slices.Contains(kinds, rollout.ActionText) && (!tools || slices.Contains(kinds, rollout.ActionToolCalls)) {
		cfg.Parser = a.cfg.Parser
	}
	if d.Sampling != nil {
		cfg.Sampling = *d.Sampling
		cfg.Sampling.TopLogprobs = a.cfg.Sampling.TopLogprobs // a trainer needs them for the notes too
	}
	return New(cfg)
}

// withoutTaskSettings returns the settings that the agent of a fold inherits. It clears those that apply only to the
// replies to the task. Each other field, also a new limit, holds for the notes of a fold too.
func (c Config) withoutTaskSettings() Config {
	c.RowTools = false
	c.Parser = nil
	c.BranchPoints = nil
	c.MaxReplyTokens = 0
	c.Stop = nil
	c.FinalAnswer = nil
	c.MaxFoldFailures = 0
	c.IgnoreInGiven = nil
	c.ForceFolds = false
	return c
}
