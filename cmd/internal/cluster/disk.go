package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
)

// keptPeriods is the number of leases for which a worker keeps what no task of its own uses. A worker that was
// restarted gets its earlier tasks back within that time, and finds their replies and pictures.
const keptPeriods = 3

// tidyAll deletes what the finished tasks have left on the worker's disk, until ctx ends. It counts time in periods of
// one lease.
func (t *tasks) tidyAll(ctx context.Context) error {
	for sleep(ctx, t.s.welcome.Lease, nil) {
		if err := t.tidy(); err != nil {
			return fmt.Errorf("make room in %s: %w", t.s.dir, err)
		}
	}
	return nil
}

// tidy begins the next period. The owner has all that it deletes, or no longer needs it.
func (t *tasks) tidy() (err error) {
	var now, needed int
	t.change(func() {
		t.period++
		now = t.period
		needed = now - keptPeriods
		// The log of an open task can name a picture that nothing in memory holds.
		for _, taken := range t.takenIn {
			needed = min(needed, taken)
		}
	})
	t.s.pictures.Begin(now)
	if now == keptPeriods {
		err = t.log.ForgetEarlierLives()
	}
	return errors.Join(err, t.s.pictures.DeleteBefore(needed, os.Remove))
}
