package gateway

import (
	"context"
	"fmt"

	"focus/cmd/internal/program/gateway/wire"
	"focus/internal/batch/tally"
	"focus/internal/fault/blame"
)

// completeHistory calls [forest.completeHistory] under the lock, unless the session has ended.
func (s *scheduler) completeHistory(req *wire.Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.isOver() {
		return errSessionOver
	}
	return s.forest.completeHistory(req)
}

// admit returns the turns for a request: the turns that it retries, or new ones whose generations have started.
// Near the end of the budget, it waits for the generations that are running. The caller must pass the turns to
// [scheduler.stopWaiting] when the request ends.
func (s *scheduler) admit(ctx context.Context, req *wire.Request) ([]*turn, error) {
	for {
		choices, wait, err := s.tryAdmit(req)
		if wait == nil {
			return choices, err
		}
		select {
		case <-wait:
		case <-ctx.Done():
			s.abandonRunning()
			return nil, ctx.Err()
		}
	}
}

// tryAdmit returns the turns of a request, an error, or a channel that is closed when it is time to try again. It holds
// s.mu during all the other methods of this file that it calls.
func (s *scheduler) tryAdmit(req *wire.Request) (choices []*turn, wait <-chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.isOver() {
		return nil, nil, errSessionOver
	}
	messages, found := s.forest.locate(req)
	if found.retried != nil {
		// A retry samples nothing. So it is served even if the first request has spent the whole budget.
		s.joinAsRetry(found.retried.choices)
		return found.retried.choices, nil, nil
	}

	if s.isDoomed() {
		if s.budget.running > 0 {
			return nil, s.budget.nextEnd(), nil
		}
		s.life.abandon()
		return nil, nil, errSessionOver
	}

	steps := s.forest.steps()
	if s.budget.mustWait(steps, req.Replies(), req.MaxTokens) {
		return nil, s.budget.nextEnd(), nil
	}
	if limit := s.budget.limitReached(steps); limit != "" {
		s.life.stopAt(limit)
		return nil, nil, errSessionOver
	}

	player := s.model.textAgent
	if len(req.Tools) > 0 {
		player = s.model.toolAgent
	}
	if req.API == wire.Completions {
		player = s.model.plainAgent
	}
	if player == nil {
		// No parser reads the calls of this model. That is the job's fault, so the rollout gets no reward.
		s.life.fail(blame.Mark(blame.Job, fmt.Errorf("the program offers tools: %w", s.model.toolAgentErr)))
		return nil, nil, errSessionOver
	}
	choices, err = s.newChoices(req, messages, found.end)
	if err != nil {
		return nil, nil, err
	}
	for _, t := range choices {
		s.startGeneration(player, t)
	}
	return choices, nil, nil
}

// joinAsRetry lets one more request wait for the replies of these turns.
func (s *scheduler) joinAsRetry(choices []*turn) {
	for _, t := range choices {
		t.waiters++
	}
	s.counts.add(tally.CountRetries)
}

// newChoices returns the new turns of a request, prompt by prompt. messages is the history of its first prompt, and
// known is the last node of that history that the forest has.
func (s *scheduler) newChoices(req *wire.Request, messages []wire.Message, known *node) ([]*turn, error) {
	var choices []*turn
	for i := range max(1, len(req.Prompts)) {
		own := req
		if req.API == wire.Completions {
			own = new(*req)
			own.Prompts = req.Prompts[i:]
		}
		if i > 0 {
			var found path
			messages, found = s.forest.locate(own)
			known = found.end
		}
		turns, err := s.newTurnsOfPrompt(own, messages, known)
		if err != nil {
			// The refusal is recorded under the first prompt. That prompt gets no turn either, so a branch fails to
			// find it in the parent, and must then get the same error.
			if i > 0 {
				return nil, s.recordRefusal(choices[0], err)
			}
			return nil, err
		}
		choices = append(choices, turns...)
	}
	for i, t := range choices {
		t.choice = i
		t.choices = choices
	}
	return choices, nil
}

// newTurnsOfPrompt returns a turn for each reply that a request wants to one prompt. The prompt is rendered once.
func (s *scheduler) newTurnsOfPrompt(req *wire.Request, messages []wire.Message, known *node) ([]*turn, error) {
	first, err := s.newTurn(req, messages, known)
	if err != nil {
		return nil, err
	}
	first.req.Prompts = nil // the forest holds the text
	turns := []*turn{first}
	for range req.More {
		t := new(*first)
		t.id = ""
		t.parentReply = nil
		t.startsBranch = false
		// The parent has asked for its choices in their order, so each gets the reply with its own index.
		if s.replayer.isReplaying() {
			if err := s.replayTurn(t, t.lastMessage, messages); err != nil {
				return nil, err
			}
		}
		turns = append(turns, t)
	}
	return turns, nil
}

// newTurn returns the turn of a request with its prompt, and adds the request's messages below the node known.
func (s *scheduler) newTurn(req *wire.Request, messages []wire.Message, known *node) (*turn, error) {
	t, err := s.forest.newTurn(req, messages, known)
	if err != nil {
		return nil, err
	}
	if err := s.setPrompt(t, known, messages); err != nil {
		// The program will compact or exit. In both cases the cache of the long conversation is of no more use.
		s.reservations.releaseEndingWith(t.anchor)
		return nil, err
	}
	s.forest.addMessages(t, known)
	return t, nil
}

// setPrompt renders the prompt of a turn, or takes it from the parent during a replay. known is the last node of the
// turn's history that the forest has already.
func (s *scheduler) setPrompt(t *turn, known *node, messages []wire.Message) error {
	if s.replayer.isReplaying() {
		return s.replayTurn(t, known, messages)
	}
	s.keepToolsInBranch(t)
	var err error
	switch {
	case t.isPlain():
		t.prompt, err = s.model.renderPlain(t.lastMessage, &t.req)
	case s.model.folder != nil:
		t.beginView()
		err = s.model.renderUnfolded(t)
	default:
		err = s.model.render(t)
	}
	if err != nil {
		return s.recordRefusal(t, err)
	}
	return nil
}

// keepToolsInBranch gives a turn of a branch the tools of the turn that it continues. The token ids of that turn may
// describe the tools as the parent did, for example with another folder.
func (s *scheduler) keepToolsInBranch(t *turn) {
	if t.anchor != nil && s.replayer.isBranch() {
		t.req.Tools = t.anchor.req.Tools
	}
}

// replayTurn gives a turn of a branch what the parent got for the same request. A request that the parent has not
// sent ends the session.
func (s *scheduler) replayTurn(t *turn, known *node, messages []wire.Message) error {
	refusal, err := s.replayer.fillTurn(t, known, messages, len(s.forest.turns)+1)
	if err != nil {
		s.life.fail(err)
		return errSessionOver
	}
	if refusal != nil {
		return s.recordRefusal(t, refusal)
	}
	if s.model.folder != nil && !t.isPlain() {
		if err := s.replayViews(t); err != nil {
			return s.recordRefusal(t, err)
		}
	}
	if t.startsBranch {
		s.counts.reset() // the parent has counted what came before
		if s.replayer.inexact {
			s.counts.mark(tally.CountInexact)
		}
	}
	return nil
}

// recordRefusal returns the refusal for a prompt that cannot be rendered or is too long, and keeps it for branches. A
// branch must get the same refusal, because a program that has compacted after "prompt is too long" would otherwise act
// differently. If the policy has failed, recordRefusal ends the session.
func (s *scheduler) recordRefusal(t *turn, err error) error {
	if isPolicyFailure(err) {
		s.life.fail(err)
		return errSessionOver
	}
	refusal := s.model.promptRefusal(t, err)
	if s.refusedPrompts != nil {
		s.refusedPrompts[t.position()] = refusal
	}
	return refusal
}
