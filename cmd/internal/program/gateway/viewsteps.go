package gateway

import (
	"context"
	"errors"
	"slices"

	"focus/agent"
	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/fault/blame"
	"focus/internal/turn/content"
	"focus/policy"
	"focus/rollout"
)

// This file makes the views of a request. That happens within its generation, so a retry waits for the same fold, and
// keep-alives hold the connection. All functions here run without the scheduler's lock.

// errFoldEnded says that a fold has ended the session, as it would end a rollout of the agent's own loop.
var errFoldEnded = errors.New("a fold has ended the rollout")

// refusedPrompt is the error of rendering a prompt after its fold.
type refusedPrompt struct{ error }

// foldedReply lets the context manager act on the context of a turn, and then samples the reply.
func (s *scheduler) foldedReply(ctx context.Context, g generation) (taken *agent.Taken, tokens []wire.Token, err error) {
	t, spent := g.turn, g.request.Spent
	for v := s.fold(ctx, t); ; v = s.foldFull(ctx, t) {
		if err := s.outcomeOf(v); err != nil {
			return nil, nil, err
		}
		s.mu.Lock()
		err = s.model.renderFolded(t)
		g.request.Prompt = t.prompt
		g.request.Spent = spent + s.budget.folded - g.foldedBefore
		s.mu.Unlock()
		if err == nil {
			taken, tokens, err = s.sampler.reply(withTurnsBefore(ctx, v), g)
		}
		if !errors.Is(err, policy.ErrContextFull) {
			return taken, tokens, err
		}
	}
}

// withTurnsBefore tells the policy how many turns a folded conversation has had. A list of scripted replies could not
// count them in the prompt.
func withTurnsBefore(ctx context.Context, v *view) context.Context {
	if v.state.Compactions == 0 {
		return ctx
	}
	return policy.WithOrigin(ctx, policy.Origin{TurnsBefore: v.state.Len()})
}

// renderFolded sets the prompt of a turn whose views are made. The error is [policy.ErrContextFull] or a [refusedPrompt].
func (m *Model) renderFolded(t *turn) error {
	err := m.checkRoom(t)
	if t.isRewritten() {
		t.showView(t.view())
		err = m.render(t)
	}
	switch {
	case err == nil:
		return nil
	case asRefusal(err).Cause == wire.ContextFull:
		return policy.ErrContextFull
	}
	return refusedPrompt{err}
}

// outcomeOf returns the error of a request whose view allows no reply. It ends the session if the fold has failed.
func (s *scheduler) outcomeOf(v *view) error {
	if v.err != nil || !v.state.Done() {
		return v.err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	stop := v.state.Reason()
	isFull := slices.Contains([]rollout.StopReason{rollout.StopContextFull, rollout.StopFoldStuck, rollout.StopFailed}, stop)
	// With tokens left, it is the training sequence that is full.
	if isFull || stop == rollout.StopMaxTokens && s.budget.freeTokens() > 0 {
		return policy.ErrContextFull // the program can still compact
	}
	s.life.stopFor(stop, v.state.Failure)
	return errFoldEnded
}

// fold returns the view for the prompt of a turn.
func (s *scheduler) fold(ctx context.Context, t *turn) *view {
	v := t.base.view()
	pieces := splitAtReplies(t.added)
	// After an edit, the history that no view has can be longer than the context. No request for notes could show it,
	// so the manager gets it turn by turn, until the rest fits.
	for isNew := true; len(pieces) > 1 && (!isNew || s.model.overfills(t, v, slices.Concat(pieces...))); pieces = pieces[1:] {
		v = s.advance(ctx, t, v, pieces[0], nil)
		if v.err != nil || v.state.Done() {
			return v
		}
		isNew = v.differs
	}
	return s.advance(ctx, t, v, slices.Concat(pieces...), nil)
}

// overfills reports whether a view, which may be nil, leaves too little room for notes with these further messages.
func (m *Model) overfills(t *turn, v *view, added []*node) bool {
	messages := modelMessages(added)
	if v != nil {
		messages = slices.Concat(v.state.Messages.From(0), messages)
	}
	if _, over := m.oversized(messages, nil); over {
		return true
	}
	prompt, _ := m.policy.Prepare(messages, t.shaping.shownTools()) // the prompt of the turn reports the error
	return m.abilities.Window > 0 && prompt.Tokens.Len() > m.abilities.Window*3/4
}

// foldFull returns the next view of a turn whose prompt has turned out too long. Each manager acts once before a reply,
// so at last the view has ended.
func (s *scheduler) foldFull(ctx context.Context, t *turn) *view {
	full := t.view()
	return s.advance(ctx, t, full, nil, func(now *rollout.State) error {
		if now.Rewrites.Len() == full.state.Rewrites.Len() {
			return policy.ErrContextFull
		}
		return nil
	})
}

// advance adds to a turn the view that follows an earlier one, which may be nil, with more messages. The first request
// that needs this view makes it, and the others wait. check is the argument of [agent.Agent.Ready].
func (s *scheduler) advance(ctx context.Context, t *turn, earlier *view, messages []*node, check func(*rollout.State) error) *view {
	key := t.keyAfter(earlier, messages)
	s.mu.Lock()
	v, isKnown := s.views[key]
	if !isKnown {
		v = &view{key: key, done: make(chan struct{}), err: errSessionOver}
		s.views[key] = v
		s.viewTimes[v] = s.clock
	}
	if t.views == nil {
		s.folded = append(s.folded, t)
	}
	t.views = append(t.views, v)
	spent := s.budget.sampled
	s.mu.Unlock()
	if isKnown {
		<-v.done
		return v
	}
	defer close(v.done)
	// After an outage, the log has the notes that were finished.
	v.err = blame.Await(ctx, func() error {
		before, err := s.stateFor(ctx, t, earlier, messages)
		if err != nil {
			return err
		}
		if err := s.model.folder.checkTurns(ctx, before, len(messages)); err != nil {
			return err
		}
		// Two folds that start from equally long views must not have one seed.
		before.Branch = s.expansion.Branch + "/" + key
		after, err := s.model.folder.Ready(ctx, s.expansion, before, spent, check)
		v.setResult(s.model.folder, before, after)
		v.differs = v.differs || earlier == nil && !slices.EqualFunc(before.Messages.From(0), modelMessages(messages), content.Same)
		return err
	})
	s.charge(v)
	return v
}

// stateFor returns the state of an earlier view with more messages. Without an earlier view, a conversation begins, and
// its task is what stands before the first reply.
func (s *scheduler) stateFor(ctx context.Context, t *turn, earlier *view, messages []*node) (state rollout.State, err error) {
	tools := t.shaping.shownTools()
	if len(tools) == 0 {
		tools = nil
	}
	if earlier != nil {
		state = earlier.state
	} else {
		seed := splitAtReplies(messages)[0]
		messages = messages[len(seed):]
		state, err = s.model.folder.start(ctx, s.expansion.Task, modelMessages(seed), tools)
	}
	state.Tools = tools
	return t.withNodes(state, messages), err
}

// setResult records what the context manager has made of a state.
func (v *view) setResult(f *folder, before, after rollout.State) {
	v.folds, _ = after.Edge(before) // a fold only appends turns
	v.rewrites = slices.Clone(after.Rewrites.From(before.Rewrites.Len()))
	for i := range v.rewrites {
		v.rewrites[i].At -= before.Len()
	}
	v.differs = len(v.rewrites) > 0
	if v.differs {
		after = f.withUnread(after, before)
	}
	v.state = after
}

// charge counts the notes of a new view against the tokens of the rollout. They cost no step.
func (s *scheduler) charge(v *view) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range v.folds {
		s.budget.spend(len(t.Sampled()))
		s.budget.folded += len(t.Sampled())
	}
	if len(v.folds) > 0 && s.expansion.Step != nil {
		s.expansion.Step(v.folds)
	}
}
