package gateway

import (
	"context"
	"time"

	"focus/cmd/internal/program/gateway/wire"
	"focus/policy"
)

// countTokens returns the length of the prompt that a request would get. If the request continues a conversation, the
// context manager acts first, and the request for the reply later finds that view. A count of the unfolded prompt would
// let the program compact just before focus does. client ends when the program leaves.
func (s *scheduler) countTokens(client context.Context, req *wire.Request) (int, error) {
	if s.model.folder == nil {
		return s.model.countTokens(req)
	}
	t, err := s.turnToCount(req)
	if err != nil {
		return 0, err
	}
	// Programs also count single texts, such as a file. Those are no conversation, and no manager is asked.
	if t.base == nil && len(splitAtReplies(t.added)) == 1 {
		return s.model.countTokens(req)
	}
	s.waiting.begin()
	defer s.waiting.end()
	asked := time.Now()
	v := s.fold(s.life.ctx, t)
	s.noteMissedCount(client, v, time.Since(asked))
	if v.err != nil {
		s.life.fail(v.err)
		return 0, errSessionOver
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.model.renderUnfolded(t); err != nil {
		return 0, err
	}
	// A prompt that is too long has a length too, and a fold that has failed ends only a request for a reply.
	if err := s.model.renderFolded(t); err != nil && err != policy.ErrContextFull { //nolint:errorlint // it is not wrapped
		return 0, err
	}
	return t.prompt.Tokens.Len(), nil
}

// turnToCount returns a turn for a request without adding it to the forest, or marking any reply as used.
func (s *scheduler) turnToCount(req *wire.Request) (*turn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	messages, found := s.forest.locate(req)
	t, err := s.forest.unlinkedTurn(req, messages, found.end)
	if err != nil {
		return nil, err
	}
	if anchor := t.lastMessage.anchor; anchor != nil {
		t.anchor = anchor.source
	}
	// With its own volatile texts, a replay would miss the view of the parent, and pay for other notes.
	if index, _, mismatch := s.replayer.findInParent(t, messages, 0); mismatch == nil {
		t.showTextsOf(s.replayer.past.Turns[index], found.end)
	}
	t.requestedAt = s.clock
	t.beginView()
	return t, nil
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
