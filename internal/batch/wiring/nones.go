package wiring

import (
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

const (
	// hashedRowBytes is how much of a row tells it from another one with the same id, which a trainer may bring.
	hashedRowBytes = 4096
	// maxNoneReplies bounds the memory for the replies that an error may have to show.
	maxNoneReplies = 10_000
)

// noneSink stops the job at a task that gets None in one of its groups, and numbers in another. It sees the groups of
// all workers.
type noneSink struct {
	engine.Sink
	marks *rundir.Marks
	// replies has a reply that got None, by its mark.
	replies map[int64]string
}

// WatchNones returns a sink that refuses a task which gets None in one of its groups, and numbers in another. It keeps
// what it has seen in the folder dir.
func WatchNones(s engine.Sink, dir string) (engine.Sink, error) {
	marks, err := rundir.OpenMarks(dir)
	return noneSink{s, marks, map[int64]string{}}, err
}

func (s noneSink) Write(g engine.Group) error {
	for _, a := range g.Applied {
		if err := s.compare(g.Task, a); err != nil {
			return err
		}
	}
	return s.Sink.Write(g)
}

// compare remembers what a reward has given to a group, unless an earlier group of the task contradicts it.
func (s noneSink) compare(t rollout.Task, a engine.Applied) error {
	markOf := func(what string) int64 {
		return rollout.DeriveSeed(what, a.Subject, t.Source, string(t.ID), string(t.Row[:min(len(t.Row), hashedRowBytes)]))
	}
	number, none := markOf("number"), markOf("none")
	switch {
	case a.HasNumber && s.marks.Has(none):
		return a.AcrossGroups(t, s.replies[none])
	case a.HasNumber:
		return s.marks.Add(number)
	case a.None == nil:
		return nil
	}
	// From now on the marks are stored, so that a resume stops at the same task again.
	if err := s.marks.Keep(); err != nil {
		return err
	}
	if s.marks.Has(number) {
		return a.AcrossGroups(t, a.None.Reply)
	}
	if len(s.replies) < maxNoneReplies {
		s.replies[none] = a.None.Reply
	}
	return s.marks.Add(none)
}
