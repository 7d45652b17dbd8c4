package server

import (
	"context"
	"fmt"
	"time"

	"focus/internal/blame"
	"focus/internal/notice"
	"focus/policy"
)

// quietAfter is how long a teacher may leave all its requests unanswered before it gets a short one.
const quietAfter = 20 * time.Second

// silence follows the replies of one replica. It belongs to the goroutine that watches it.
type silence struct {
	// since is the time of the last reply, or that at which no request was open. asked is that of the last check.
	since, asked time.Time
	prompted     int64
	// ejections doubles the patience, so that a server that is only slow gets to an end.
	ejections int
}

// checkSilence ejects a teacher that takes requests and answers none. Its health check can pass, as when only its
// engine hangs, and the time limits of a request add up to ten hours.
func (t *teacher) checkSilence(ctx context.Context, r *replica, s *silence) {
	if !t.isTeacher() {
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
		t.warnOfTeacher(notice.ServerUnused, r, "has scored no sequence for a minute, although it answers short requests. A request is sent again after generate_timeout")
	}
	limit := max(maxSilence-quietAfter, 2*t.sender.slowestReply()) << min(s.ejections, maxTimeouts)
	text := t.firstReference().text
	_, err := t.sender.send(ctx, r, r.probeResult.Load(), scoring(text), limit)
	s.asked = time.Now()
	answered := r.prompted.Load()+r.identityChecks.Load() != s.prompted
	if kindOf(err) != policy.KindTimeout || answered {
		return
	}
	why := fmt.Sprintf("has answered no request for %s", time.Since(s.since).Round(time.Second))
	s.ejections++
	s.since = time.Time{}
	t.fleet.eject(r, blame.Mark(blame.Gone, fmt.Errorf("it %s; start it again", why)))
	t.warnOfTeacher(notice.ServerUnused, r, "takes requests and does not answer them, so it gets no work until it does")
	r.cancelRunning()
}
