package python

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"focus/env/reward"
)

// maxKept is how many ended sessions wait for rewards. Older ones are released.
const maxKept = 4096

// sessions knows which sessions rewards may still read.
type sessions struct {
	mu sync.Mutex
	// readers is how many rewards read sessions.
	readers int
	open    map[string]*session
	// late has further readers, which were not known before they read. It only grows.
	late []*scorer
	// kept are the names of those that are closed, oldest first.
	kept []string
	// reviving is held while sessions are replayed for a reward.
	reviving sync.Mutex
}

// expect adds a reward that reads sessions.
func (k *sessions) expect() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.readers++
}

// expectLate adds a reader for the sessions that open from now on.
func (k *sessions) expectLate(reader *scorer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if !slices.Contains(k.late, reader) {
		k.late = append(k.late, reader)
	}
}

func (k *sessions) lateReaders() []*scorer {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.late
}

// keptFor returns the sessions of those samples that wait for a late reader.
func (k *sessions) keptFor(reader *scorer, samples []reward.Sample) (kept []*session) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range samples {
		if s := k.open[samples[i].Session]; s != nil && slices.Contains(s.lateReaders, reader) {
			kept = append(kept, s)
		}
	}
	return kept
}

// read reports whether rewards read sessions.
func (k *sessions) read() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.readers > 0
}

func (k *sessions) add(s *session) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.open == nil {
		k.open = map[string]*session{}
	}
	k.open[s.name] = s
}

// close releases a session, unless a reward will read it.
func (k *sessions) close(s *session) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s.closed = true
	if !s.over || s.broken || s.reads >= k.readers+len(s.lateReaders) {
		k.release(s)
		return
	}
	s.send(frame{Op: "close", Keep: true})
	k.kept = append(k.kept, s.name)
	if len(k.kept) > maxKept {
		if old := k.open[k.kept[0]]; old != nil {
			k.release(old)
		}
		k.kept = k.kept[1:]
	}
}

// release ends a session in its worker. The caller holds the lock.
func (k *sessions) release(s *session) {
	delete(k.open, s.name)
	s.send(frame{Op: "close"})
}

// releaseAll ends the sessions that are left at the end of the job.
func (k *sessions) releaseAll() {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range k.open {
		k.release(s)
	}
}

// revive replays the sessions whose worker has ended, so that a reward can read them. It returns the life
// of the worker that has them all.
func (h *Host) revive(ctx context.Context, read []*session) (int, error) {
	h.sessions.reviving.Lock()
	defer h.sessions.reviving.Unlock()
	h.mu.Lock()
	life := read[0].home.life
	h.mu.Unlock()
	for _, s := range read {
		if s.life.Load() != int64(life) {
			if err := s.replay(ctx); err != nil {
				return 0, err
			}
		}
	}
	return life, nil
}

// find returns the sessions of rollouts. They must be in the same worker.
func (k *sessions) find(samples []reward.Sample) ([]*session, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	out := make([]*session, len(samples))
	for i, one := range samples {
		s := k.open[one.Session]
		if s == nil {
			return nil, &Error{part: "reward", kind: kindLost, text: fmt.Sprintf("the reward reads the environment of a rollout of task %s, but its session has been released", one.Task.ID)}
		}
		out[i] = s
		if s.home != out[0].home {
			return nil, &Error{part: "reward", kind: kindLost, text: "the reward reads environments that are in different workers"}
		}
	}
	return out, nil
}

// scored counts that a reward has read the sessions.
func (k *sessions) scored(read []*session) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, s := range read {
		if s.reads++; s.closed && s.reads >= k.readers+len(s.lateReaders) {
			k.kept = slices.DeleteFunc(k.kept, func(name string) bool { return name == s.name })
			k.release(s)
		}
	}
}
