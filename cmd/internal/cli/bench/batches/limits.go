package batches

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// bestLimitName is the name of the player that is the plain loop behind a semaphore.
const bestLimitName = "plain loop, best limit"

// limits returns the limits that the loop tries, in conversations for each GPU. They are shares of the
// job, since the cache grows with the job. The last is the whole job, for a job that any limit slows down.
func (w workload) limits() (limits []int) {
	for _, sixteenths := range []float64{2, 3, 4, 6, 8, 12, 16} {
		limits = append(limits, int(math.Ceil(float64(w.conversations())/float64(w.gpus)*sixteenths/16)))
	}
	return slices.Compact(limits)
}

// findBestLimit plays the loop with each limit on replicas of its own, and returns a player with the fastest.
// So many loops at once can run short of cores, so their own times are not reported.
func (r *runner) findBestLimit(ctx context.Context, w workload) (player, error) {
	play := func(ctx context.Context, limit int) (Time, error) {
		return r.measure(ctx, w, func(ctx context.Context, w workload, urls []string) error {
			return r.playLimited(ctx, w, urls, limit)
		})
	}
	best, err := firstToEnd(ctx, w.limits(), play)
	return player{bestLimitName, func(ctx context.Context, _ workload) (Time, error) {
		t, err := play(ctx, best.Limit)
		t.Limit = best.Limit
		t.LimitsTried = best.LimitsTried
		return t, err
	}}, err
}

// firstToEnd plays all limits at the same time. They have the same seeds, and so the same work. The first
// to end is therefore the best, and the others are stopped: a low limit would take several times as long.
func firstToEnd(ctx context.Context, limits []int, play func(ctx context.Context, limit int) (Time, error)) (best Time, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var first sync.Once
	var all errgroup.Group
	for _, limit := range limits {
		all.Go(func() (failure error) {
			t, err := play(ctx, limit)
			// Only the first result counts, also if it is an error. Later errors come from the stop.
			first.Do(func() {
				stop()
				best = t
				best.Limit = limit
				best.LimitsTried = limits
				if err != nil {
					failure = fmt.Errorf("limit %d: %w", limit, err)
				}
			})
			return failure
		})
	}
	err = all.Wait()
	return best, err
}
