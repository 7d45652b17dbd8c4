package gateway

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"focus/cmd/internal/run/gateway/wire"
	"focus/cmd/internal/run/tally"
	"focus/internal/blame"
	"focus/rollout"
)

// admit returns the turns for a request: those that it retries, or new ones whose generations have started.
// Near the end of the budget, it waits for the generations that are running.
func (s *Session) admit(ctx context.Context, req *wire.Request) ([]*turn, error) {
	if err := cmp.Or(s.model.checkPlain(req), s.model.checkLogprobs(req)); err != nil {
		return nil, err
	}
	if err := s.prepareRequest(req); err != nil {
		return nil, err
	}
	if err := s.measurePictures(req); err != nil {
		return nil, err
	}
	for {
		choices, wait, err := s.tryAdmit(req)
		if wait == nil {
			return choices, err
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// maxCounts keeps a program from filling the summary with names.
const maxCounts = 64

// prepareRequest counts the fields of a request that have no effect, adds the history that its
// previous_response_id names, and takes its prefill out of the messages.
func (s *Session) prepareRequest(req *wire.Request) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return errSessionOver
	}
	s.countIgnored(req.Ignored)
	if req.Previous != "" {
		previous := s.turnByID[req.Previous]
		if previous == nil || !previous.hasReply() {
			return wire.Errorf(wire.BadRequest, "previous_response_id names no response of this rollout")
		}
		req.PrependHistory(append(slices.Clone(previous.history), previous.replyNode.message))
	}
	if err := req.CheckPictureCount(); err != nil {
		return err
	}
	req.Messages = s.joinPrefills(req.Messages)
	return req.SplitPrefill()
}

// countIgnored records that fields have had no effect.
func (s *Session) countIgnored(names []string) {
	for _, name := range names {
		if len(s.counts) < maxCounts {
			tally.GroupIgnored.Of(fmt.Sprintf("%.40s", name)).Set(s.counts, 1)
		}
	}
}

// tryAdmit returns the turns of a request, an error, or a channel that is closed when it is time to try again.
func (s *Session) tryAdmit(req *wire.Request) (choices []*turn, wait <-chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, nil, errSessionOver
	}
	messages, found := s.locate(req)
	if found.retried != nil {
		// A retry samples nothing. So it is served even if the first request has spent the whole budget.
		s.joinAsRetry(found.retried.choices)
		return found.retried.choices, nil, nil
	}

	freeTokens := s.model.textAgent.Room(s.sampledTokens)
	if s.mustWait(freeTokens, req.Replies()) {
		if s.generationEnded == nil {
			s.generationEnded = make(chan struct{})
		}
		return nil, s.generationEnded, nil
	}
	if limit := s.limitReached(freeTokens); limit != "" {
		s.limit = limit
		s.cancel()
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
		s.fail(blame.Mark(blame.Job, fmt.Errorf("the program offers tools: %w", s.model.toolAgentErr)))
		return nil, nil, errSessionOver
	}
	choices, err = s.newChoices(req, messages, found.end)
	if err != nil {
		return nil, nil, err
	}
	for _, t := range choices {
		s.startGeneration(player, t, freeTokens)
	}
	return choices, nil, nil
}

// locate returns the history of a request, or that of its first prompt, and how it fits the forest.
func (s *Session) locate(req *wire.Request) ([]wire.Message, path) {
	if req.API == wire.Completions {
		messages := s.splitPrompt(req.Prompts[0])
		return messages, s.match(&s.plainRoot, messages, req)
	}
	messages := s.canonical(req.Messages)
	return messages, s.match(s.rootOf(req.Tools), messages, req)
}

// joinAsRetry lets one more request wait for the replies of these turns.
func (s *Session) joinAsRetry(choices []*turn) {
	for _, t := range choices {
		t.waiters++
		if t.graceTimer != nil {
			t.graceTimer.Stop()
		}
	}
	tally.CountRetries.Add(s.counts, 1)
}

// limitReached returns the budget that allows no further turn, or an empty string.
func (s *Session) limitReached(freeTokens int) rollout.StopReason {
	switch {
	case freeTokens < 1:
		return rollout.StopMaxTokens
	case s.steps() >= s.model.maxTurns:
		return rollout.StopMaxSteps
	}
	return ""
}

// mustWait reports whether a request for so many replies has to wait until a running generation has ended.
func (s *Session) mustWait(freeTokens, replies int) bool {
	if s.running == 0 {
		return false
	}
	// The end of the session would cancel the running generations, although the budget has admitted them.
	if s.limitReached(freeTokens) != "" {
		return true
	}
	// The running generations may use tokens that the new turn counts on. Say 150 tokens are left, a reply may have
	// 100, and one is running. The new turn may sample between 50 and 100, and only the end of that reply tells.
	return s.model.textAgent.Room(s.sampledTokens+s.reservedTokens+(replies-1)*freeTokens) < freeTokens
}
