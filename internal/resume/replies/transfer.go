package replies

import (
	"slices"

	"focus/rollout"
)

// Entries are the frames of one task, on their way to the log of another machine.
type Entries struct {
	// Own are the frames that this run has written, and Reused those that it has taken from another run.
	Own, Reused []byte
}

// Export returns the entries of a task. It leaves out those that cannot be read.
func (l *Log) Export(task rollout.TaskID) (e Entries) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return e
	}
	l.flush()
	for _, p := range l.index[taskHash(string(task))] {
		to := &e.Own
		if p.origin == another {
			to = &e.Reused
		}
		if p.kind == kindSent || p.ofOtherEnv() {
			continue
		}
		longer := slices.Grow(*to, int(p.size))[:len(*to)+int(p.size)]
		if _, err := l.files[p.file].ReadAt(longer[len(*to):], p.offset); err == nil {
			*to = longer
		}
	}
	return e
}

// Import adds the entries of a task, up to the first damaged one.
func (l *Log) Import(task rollout.TaskID, e Entries) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.importFrames(taskHash(string(task)), e.Reused, another)
	l.importFrames(taskHash(string(task)), e.Own, earlier)
}

func (l *Log) importFrames(task uint64, b []byte, by origin) {
	for len(b) >= headBytes && l.ready() {
		size, _ := payloadSize(b)
		k, n, payload, ok := parseFrame(b[:min(len(b), headBytes+size)])
		if !ok || n.task != task || k == kindHeader {
			return
		}
		l.append(k, n, payload)
		p := l.index[task][n.request]
		p.origin = by
		l.index[task][n.request] = p
		b = b[headBytes+size:]
		if len(l.buf) >= flushBytes {
			l.flush()
		}
	}
}
