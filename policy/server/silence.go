package server

import (
	"context"
	"fmt"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
)

// quietAfter is how long a teacher's replica may leave all its requests unanswered before it gets a short test
// request.
const quietAfter = 20 * time.Second

// silenceTimer records for how long a teacher's replica has left its requests unanswered. Only the goroutine that watches
// the replica uses it.
type silenceTimer struct {
	// since is the last time at which the replica gave a reply or had no open request. asked is the time at which the
	// last short test request ended.
	since, asked time.Time
	prompted     int64
	// ejections counts how often silence has ejected the replica. Each time doubles the limit of the test request, so
	// that a server that is only slow can finish.
	ejections int
}

// checkSilence ejects a teacher's replica that takes requests and answers none. Nothing else would notice that in
// time: the health check can pass when only the engine hangs, and the time limits of a request add up to ten hours.
func (t *teacher) checkSilence(ctx context.Context, r *replica, s *silenceTimer) {
	// A hosted queue can hold all requests for minutes, and a request that is sent again is paid again.
	if !t.isEnabled() || r.probeResult.Load().hosted() {
		return
	}
	open := t.fleet.openRequests(r)
	if n := r.prompted.Load() + r.identityChecks.Load(); open == 0 || n != s.prompted || s.since.IsZero() {
		s.prompted = n
		s.since = time.Now()
	}
	if time.Since(s.since) < quietAfter || time.Since(s.asked) < quietAfter {
		return
	}
	if time.Since(s.since) >= maxSilence {
		t.warnOfServer(notice.ServerUnused, r, "has scored no sequence for a minute, although it answers short requests. A request is sent again after generate_timeout")
	}
	limit := max(maxSilence-quietAfter, 2*t.sender.slowestReply()) << min(s.ejections, maxTimeouts)
	text := t.firstReference().text
	_, err := t.sender.send(ctx, r, r.probeResult.Load(), scoreRequest(text), limit)
	s.asked = time.Now()
	answered := r.prompted.Load()+r.identityChecks.Load() != s.prompted
	if kindOf(err) != policy.KindTimeout || answered {
		return
	}
	why := fmt.Sprintf("has answered no request for %s", time.Since(s.since).Round(time.Second))
	s.ejections++
	s.since = time.Time{}
	t.fleet.eject(r, blame.Mark(blame.Gone, fmt.Errorf("it %s; start it again", why)))
	t.warnOfServer(notice.ServerUnused, r, "takes requests and does not answer them, so it gets no work until it does")
	r.cancelRunning()
}
