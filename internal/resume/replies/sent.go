package replies

import "sync/atomic"

// request is a request to the policy.
type request struct {
	name name
	// ended says that it was answered or failed, and was not cut off by the end of the run.
	ended atomic.Bool
}

// send notes that a request is sent.
func (l *Log) send(n name) *request {
	r := &request{name: n}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.RotateBytes == 0 && l.ready() {
		l.sent = append(l.sent, r)
		l.unsettled.keep(n.task, l.endOfFile())
	}
	return r
}

// logSent logs the new requests that are still under way, so that the next life knows which replies
// were cut off. Most requests end before that and need no entry.
func (l *Log) logSent() {
	for _, r := range l.sent {
		if l.err == nil && !r.ended.Load() {
			l.append(kindSent, r.name, nil)
		}
	}
	clear(l.sent)
	l.sent = l.sent[:0]
}
