package gateway

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"focus/cmd/internal/program/gateway/wire"
	"focus/policy"
)

// A count of tokens goes the way of a request for a reply, with a turn that the session does not keep. It shares only
// its views with the session, because the notes of a fold must be sampled before their length is known.

// isCount reports whether a turn with views is that of a count of tokens. All others have got an id before their views.
func (t *turn) isCount() bool { return t.id == "" }

// countTokens returns the length of the prompt that a request would get. client ends when the program leaves.
func (s *scheduler) countTokens(client context.Context, req *wire.Request) (int, error) {
	t, err := s.turnToCount(req)
	if err != nil {
		return 0, err
	}
	err = s.renderToCount(client, t)
	switch {
	case err == nil:
		return t.prompt.Tokens.Len(), nil
	case errors.Is(err, errSessionOver), isPolicyFailure(err):
		return 0, err
	}
	// The request would get no prompt, for example with history: fail. That must not cost the reward unless the program
	// sends it, so the messages are counted as they are.
	tokens, err := s.model.countAsText(req)
	if err != nil && s.model.promptRefusal(t, err).Cause == wire.BadReply {
		// A refusal of the count would let a model avoid a bad reward with a reply that the template refuses.
		return estimateTokens(withoutReplyIDs(req.Messages)), nil
	}
	return tokens, err
}

// turnToCount returns the turn that [scheduler.newTurn] would give a request, without its prompt, and changes nothing.
func (s *scheduler) turnToCount(req *wire.Request) (*turn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := s.forest.scratchCopy()
	messages, found := f.locate(req)
	t, err := f.unlinkedTurn(req, messages, found.end)
	if err != nil {
		return nil, err
	}
	if anchor := t.lastMessage.anchor; anchor != nil {
		t.anchor = anchor.source
	}
	s.model.linkPrefill(t)
	// With its own volatile texts, a replay would miss the view of the parent, and pay for other notes.
	if index, _, mismatch := s.replayer.findInParent(t, messages, 0); mismatch == nil {
		t.showTextsOf(s.replayer.past.Turns[index], found.end)
		t.req.Tools = s.replayer.past.Turns[index].Conversation.Tools
	} else {
		s.keepToolsInBranch(t)
	}
	t.requestedAt = s.clock
	if s.model.folder != nil {
		t.beginView()
	}
	return t, nil
}

// scratchCopy returns a forest with the nodes and turns of f, but with its own copy of what [forest.locate] and
// [forest.unlinkedTurn] remember of a request: its tools, its volatile texts and its ignored fields.
func (f *forest) scratchCopy() *forest {
	own := *f
	own.roots = slices.Clip(f.roots)
	own.firstSystemText = maps.Clone(f.firstSystemText)
	own.counts = newCounter()
	return &own
}

// renderToCount sets the prompt of a turn, even if that is too long. If the turn continues a conversation, the context
// manager acts first, and the request for the reply later finds that view. A count of the unfolded prompt would let the
// program compact just before focus does.
func (s *scheduler) renderToCount(client context.Context, t *turn) error {
	s.mu.Lock()
	err := s.model.renderUnfolded(t)
	s.mu.Unlock()
	// Programs also count single texts, such as a file. Those are no conversation, and no manager is asked.
	if err != nil || !t.canBeFolded() {
		return err
	}
	s.waiting.begin()
	defer s.waiting.end()
	asked := time.Now()
	for v := s.fold(s.life.ctx, t); ; v = s.foldFull(s.life.ctx, t) {
		s.noteMissedCount(client, v, time.Since(asked))
		if v.err != nil {
			s.life.fail(v.err)
			return errSessionOver
		}
		s.mu.Lock()
		err = s.model.renderFolded(t)
		s.mu.Unlock()
		if !errors.Is(err, policy.ErrContextFull) {
			return err
		}
		// A fold that has failed ends only a request for a reply.
		if v.state.Done() {
			return nil
		}
	}
}

// noteMissedCount leaves the play without a reward if the program has given up a count that waited for notes; see [Plays].
func (s *scheduler) noteMissedCount(client context.Context, v *view, waited time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	hasLeft := client.Err() != nil || s.life.isOver()
	s.missedCounts[v.key] = hasLeft && waited > instantAnswer && s.life.stopCauses().limit == ""
	if s.missedCounts[v.key] {
		s.life.abandon()
	}
}
