package engine

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"focus/dataset"
	"focus/internal/batch/events"
	"focus/internal/batch/facts"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

// builtGroup is a finished group with its training sequences, or with the error of building them.
type builtGroup struct {
	Group
	err error
}

// write passes a finished group to the writer.
func (e *engine) write(a *openGroup) {
	seconds := a.reportSeconds()
	a.observer.Observe(events.Finished{Nodes: a.converted.Nodes, Given: len(a.given.start.Given), Skipped: a.given.skipped})
	g := Group{Task: a.search.Tree().Task, Tree: a.search.Tree(), Results: a.results, Failure: cmp.Or(a.creditFailure, a.failure(a.search.Tree()))}
	g.Scored = a.times.scored
	g.Applied = e.appliedIn(a.source, g.Tree)
	one := make(chan builtGroup, 1)
	// The replies reach the file before the rows do, so that a run never has rows without their replies.
	e.Log.Finish(g.Task.Key())
	e.groups <- one
	go func() {
		var err error
		if e.Estimator.Credit != nil {
			g.Rows, err = a.buildRows()
		}
		g.Rows.Seconds = seconds
		a.markAnswer(g.Rows)
		g.Report = a.observer.Report()
		release(g.Tree)
		a.given.release()
		one <- builtGroup{g, err}
	}()
}

// markAnswer marks the last training sequence of the rollout that a user's search has returned as its answer.
func (a *openGroup) markAnswer(rows dataset.Rows) {
	answering, ok := a.planner.(interface{ Answer() search.NodeID })
	if !ok {
		return
	}
	for _, s := range rows.Samples {
		if s.IsLastRow && s.Branch[len(s.Branch)-1] == answering.Answer() {
			s.Info.Volatile = cmp.Or(s.Info.Volatile, &dataset.VolatileInfo{})
			s.Info.Volatile.Returned = true
		}
	}
}

// hasReward reports whether a rollout of the tree has a reward.
func hasReward(t *search.Tree) bool {
	for n := range t.Leaves() {
		if _, ok := n.State.Reward(); ok && facts.Finished(n) {
			return true
		}
	}
	return false
}

// buildRows returns the training sequences of a group whose advantages are computed.
func (a *openGroup) buildRows() (dataset.Rows, error) {
	if a.rows != nil {
		return *a.rows, nil
	}
	if a.convertErr != nil {
		return dataset.Rows{}, a.convertErr
	}
	if a.planner != nil {
		a.converted.OutcomeAdaptive = a.planner.ReadOutcomes()
	}
	a.converted.GivenTurns = len(a.given.start.Given)
	if why := a.given.skipped; why != "" {
		a.converted.Nodes[0].Note = "the solved conversation is not reproduced: " + why
	}
	rows, err := dataset.Build(a.converted)
	a.creditCall.fill(rows.Samples)
	return rows, err
}

// writer owns the sink, on a goroutine of its own.
type writer struct {
	sink   Sink
	groups <-chan chan builtGroup
	// done is [Feed.Done], and flushAfter is [Config].FlushAfter.
	done       func(rollout.TaskID, error)
	flushAfter func() time.Duration
	observer   events.Observer
	// unheeded has the warnings of the engine if no observer decides about them, and is nil otherwise. One that stops a
	// job by default then ends the run. For example, a rollout whose notes break the context manager would escape its loss.
	unheeded *notice.Channel
	// cancel ends the run.
	cancel context.CancelFunc
}

func (e *engine) writerTo(sink Sink) writer {
	w := writer{sink: sink, groups: e.groups, done: e.feed.Done, flushAfter: e.FlushAfter, observer: e.observer(), cancel: e.cancel}
	if w.flushAfter == nil {
		w.flushAfter = func() time.Duration { return 0 }
	}
	if e.Observer == nil {
		w.unheeded = e.warnings
	}
	return w
}

// writeAll gives groups to the sink until their channel is closed. An error cancels the run, and the
// groups after it are dropped.
func (w writer) writeAll() (err error) {
	// The feed hears of a group only when it is durable, so written groups wait here for the next flush.
	var unflushed []rollout.TaskID
	var due <-chan time.Time
	for more := true; more; {
		var one chan builtGroup
		select {
		case one, more = <-w.groups:
		case <-due:
		}
		switch {
		case one != nil:
			b := <-one
			err = cmp.Or(err, w.unheeded.Err())
			if err == nil {
				err = b.writeTo(w.sink)
			}
			if err != nil {
				w.observer.Observe(events.Unwritten{})
				w.done(b.Task.Key(), err)
				break
			}
			unflushed = append(unflushed, b.Task.Key())
			if due == nil {
				due = time.After(w.flushAfter())
			}
		case len(unflushed) > 0:
			flushErr := w.sink.Flush()
			for _, key := range unflushed {
				w.done(key, flushErr)
			}
			unflushed = nil
			due = nil
			err = cmp.Or(err, flushErr)
		}
		if err != nil {
			w.cancel()
		}
	}
	return err
}

func (b builtGroup) writeTo(sink Sink) error {
	if b.err == nil {
		b.err = sink.Write(b.Group)
	}
	if b.err != nil {
		return fmt.Errorf("write group of task %s: %w", b.Task.ID, b.err)
	}
	return nil
}
