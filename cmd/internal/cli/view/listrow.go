package view

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// maxCounters is the most runs that are indexed at once for the list. Each has its whole index in memory meanwhile.
const maxCounters = 2

// rowFigures is what a row of the list shows of the index of a run.
type rowFigures struct {
	Successes, Scored, Rollouts int
	isDamaged                   bool
}

func figuresOf(s *snapshot) rowFigures {
	sum := s.facts().sum
	return rowFigures{sum.Successes, sum.Scored, sum.Rollouts, len(s.Damaged) > 0}
}

// countedRow has the figures of a run that no page has opened. The small files of a run cannot give them, because they
// also count what a rollback has undone. The lock of the run guards it.
type countedRow struct {
	figures rowFigures
	// of is the snapshot, without an index, for which they were counted. counts says how often that was done.
	of     *snapshot
	counts int
	// reader has the index as long as a job writes the run, so that only new shards have to be read.
	reader *run
	// counting is closed when the goroutine that counts ends. It is nil if there is none.
	counting chan struct{}
	cancel   context.CancelFunc
}

// covers reports whether the figures are those of the shards and the steps of now.
func (c *countedRow) covers(now *snapshot) bool {
	isSame := func(a, b namedPair) bool { return a.id == b.id }
	return c.of != nil && c.of.course == now.course && slices.EqualFunc(c.of.pairs, now.pairs, isSame)
}

// release frees the index unless a job writes the run. On a file system without locks, only the changes show that.
func (c *countedRow) release(now *snapshot) {
	if !now.Running && (c.counts < 2 || time.Since(now.Measured) > silence) {
		c.reader = nil
	}
}

// stop frees the index, and asks the goroutine that counts to end.
func (c *countedRow) stop() {
	c.reader = nil
	if c.cancel != nil {
		c.cancel()
	}
}

// listed returns the row of the run, without its name. It starts to count if the figures are out of date.
func (r *run) listed(counters chan struct{}) listed {
	r.mu.Lock()
	if r.isOpen {
		r.mu.Unlock()
		return listed{snapshot: r.look()}
	}
	defer r.mu.Unlock()
	now := r.refresh()
	if len(now.pairs) == 0 {
		return listed{snapshot: now, figures: &rowFigures{}, isCounted: true}
	}
	isCounted := r.row.covers(now)
	if isCounted {
		r.row.release(now)
	} else if r.row.counting == nil && !r.closed {
		r.startCounting(now, counters)
	}
	return listed{snapshot: now, figures: new(r.row.figures), isCounted: isCounted}
}

// startCounting starts the goroutine that counts the row. The caller holds the lock.
func (r *run) startCounting(now *snapshot, counters chan struct{}) {
	reader := r.row.reader
	if reader == nil {
		reader = &run{first: r.first, indexers: r.indexers}
	}
	reader.show(r.called, r.members)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	r.row.counting, r.row.cancel = done, cancel
	go func() {
		defer close(done)
		defer cancel()
		figures := reader.countRow(ctx, counters)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.row.counting = nil
		if ctx.Err() == nil {
			r.row = countedRow{figures: figures, of: now, counts: r.row.counts + 1, reader: reader}
			r.row.release(r.now)
		}
	}()
}

// countRow indexes a run that only one goroutine uses. Its result means nothing if ctx has ended.
func (r *run) countRow(ctx context.Context, counters chan struct{}) rowFigures {
	select {
	case counters <- struct{}{}:
		defer func() { <-counters }()
	case <-ctx.Done():
		return rowFigures{}
	}
	r.mu.Lock()
	r.looked = time.Time{}
	r.refresh()
	r.mu.Unlock()
	for ctx.Err() == nil {
		if !r.indexNext() {
			return figuresOf(r.now)
		}
	}
	return rowFigures{}
}

// waitForRow waits a moment for the figures of the row.
func (r *run) waitForRow() {
	r.mu.Lock()
	done, isOpen := r.row.counting, r.isOpen
	r.mu.Unlock()
	if isOpen {
		r.ready()
	} else if done != nil {
		select {
		case <-done:
		case <-time.After(patience):
		}
	}
}

// changeOfRow returns the event of a run that no page has opened, or false. It reads no shard: the list does that when
// the event makes a browser ask for it again. It reads nothing at all of a run that no list has shown.
func (r *run) changeOfRow() (change, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isOpen {
		return change{}, false
	}
	if r.now == nil {
		return change{Ready: true}, true
	}
	now := r.refresh()
	r.row.release(now)
	version := fmt.Sprint(now.Stamp(), " ", r.row.counts)
	return change{Version: version, Rollouts: r.row.figures.Rollouts, Ready: r.row.counting == nil, Running: now.Running}, true
}
