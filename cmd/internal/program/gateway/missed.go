package gateway

import (
	"errors"
	"fmt"
	"hash/fnv"
	"sync"

	"focus/cmd/internal/program/gateway/wire"
	"focus/rollout"
)

// missedReplies counts the requests that a program has given up after they had waited for a pause, and has not sent again.
// focus cannot stop the timeout of the program's client. Whether the program then crashes or takes a default, the
// policy is not the cause. It is safe for concurrent use.
type missedReplies struct {
	mu       sync.Mutex
	byDigest map[uint64]int
	// openAtEnd says that the session has ended during such a request.
	openAtEnd bool
}

// add records that the program has given up a request. req is nil if it was not read, and then no retry is recognised.
func (m *missedReplies) add(req *wire.Request) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byDigest == nil {
		m.byDigest = map[uint64]int{}
	}
	m.byDigest[digestOfPrompt(req)]++
}

func (m *missedReplies) addOpenAtEnd() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.openAtEnd = true
}

// takeOver reports whether a request repeats one that was given up. The new request then counts in place of the old one.
func (m *missedReplies) takeOver(req *wire.Request) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.byDigest) == 0 {
		return false
	}
	digest := digestOfPrompt(req)
	open := m.byDigest[digest]
	if open > 1 {
		m.byDigest[digest]--
	} else {
		delete(m.byDigest, digest)
	}
	return open > 0
}

// err returns the failure of a rollout whose program has gone without a reply, or nil. stop says how the program has ended.
func (m *missedReplies) err(causes stopCauses, stop rollout.StopReason) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	// At a limit, focus ends the open requests, and the program has given up nothing.
	endedByFocus := causes.limit != "" || stop == rollout.StopTimeLimit
	if len(m.byDigest) == 0 && (!m.openAtEnd || endedByFocus) {
		return nil
	}
	return missedReplyError{errors.New("the program gave up a request that waited for a pause of the policy, and did not send it again: raise the timeout or the retries of its client")}
}

type missedReplyError struct{ error }

func (missedReplyError) Cause() string { return "missed_reply" }

// digestOfPrompt returns a hash of what a request asks. It leaves out the options, because a client may retry a stream
// as a request for a whole reply.
func digestOfPrompt(req *wire.Request) uint64 {
	sum := fnv.New64a()
	if req == nil {
		return sum.Sum64()
	}
	_, _ = fmt.Fprintf(sum, "%q %v", req.Model, req.Prompts) // a hash has no errors
	for _, m := range req.Messages {
		_, _ = fmt.Fprintf(sum, "%q %q %d", m.Role, m.Content, len(m.ToolCalls))
	}
	return sum.Sum64()
}
