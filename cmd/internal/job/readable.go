package job

import (
	"context"
	"maps"
	"sync"

	"focus/internal/batch/rundir"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/fault/stalefile"
	"focus/rollout"
)

// verify returns an error if the group of a task, which has just ended, must not be written.
func (l *Live) verify(ctx context.Context, task rollout.Task) error {
	if warnings := l.Plan.Warnings; !l.python.CheckValues() && warnings.StopsAt(notice.ValueUnreadable) {
		return blame.Mark(blame.Job, warnings.Err())
	}
	return l.methods.Verify(ctx, task)
}

// Readable names the tools and steps that have returned a readable value. A coordinator and its workers tell each other,
// or a new worker would stop the job at a value that the model has caused.
func (l *Live) Readable() (names []string) {
	for name, complaint := range l.python.Values() {
		if complaint == "" {
			names = append(names, name)
		}
	}
	return names
}

// AddReadable takes the result of [Live.Readable] in another process.
func (l *Live) AddReadable(ctx context.Context, names []string) {
	values := map[string]string{}
	for _, name := range names {
		values[name] = ""
	}
	l.python.AddValues(ctx, values)
}

// restoreValues tells a resumed run which tools have returned readable values. The log answers for the rollouts that
// have ended, so without this a run would pass what has stopped it, or stop at a reply that it has once accepted.
func (l *Live) restoreValues(ctx context.Context, dir string) error {
	values, err := rundir.ReadValues(dir)
	l.python.AddValues(ctx, values)
	return err
}

// storedValues is what a run has last stored for [Live.restoreValues].
type storedValues struct {
	mu     sync.Mutex
	values map[string]string
}

// storeValues writes the file if its contents have changed.
func (r *running) storeValues() error {
	r.stored.mu.Lock()
	defer r.stored.mu.Unlock()
	values := r.live.python.Values()
	if maps.Equal(values, r.stored.values) {
		return nil
	}
	err := rundir.WriteValues(r.live.Claim, r.Out, values)
	if stalefile.Is(err) {
		return nil // the next call tries again
	}
	r.stored.values = values
	return err
}
