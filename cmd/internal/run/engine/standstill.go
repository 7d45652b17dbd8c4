package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"focus/env/reward"
	"focus/internal/blame"
	"focus/internal/notice"
)

// This file keeps a standstill of focus out of the rewards. While a scheduler has suspended the job, each time limit
// runs out: those of focus, and also those that it cannot see, such as subprocess.run(timeout=6) in a reward. A longer
// limit would not mend that, because code on another machine has gone on. So no work that was under way counts.

const (
	// minStandstill is the time without a sign of life from which the process has stood still. A busy machine causes
	// shorter gaps.
	minStandstill = time.Second
	// maxRepeats is how often the same work is repeated after a standstill. A scheduler that takes turns between jobs
	// may never leave it enough time.
	maxRepeats = 10
	// causeStandstill is the cause of a failure after which the work could not be repeated.
	causeStandstill = "standstill"
)

// errStandstill is the error of work that does not count. If the work is not repeated at once, its group is played
// again later, as after any outage.
var errStandstill = blame.Mark(blame.Outage, standstillError{})

type standstillError struct{}

func (standstillError) Error() string {
	return "the job stood still during this work, as when it is suspended, so a time limit may have run out"
}

// Cause implements the cause of a [rollout.Failure].
func (standstillError) Cause() string { return causeStandstill }

// standstills counts the times that the process has stood still. A nil *standstills sees none.
type standstills struct {
	warnings *notice.Channel

	mu sync.Mutex
	// alive is the last time at which the process is known to have run.
	alive time.Time
	count int
}

// watchStandstills gives signs of life until stop is called. isCallerStopped is [Config].IsCallerStopped.
func watchStandstills(warnings *notice.Channel, isCallerStopped func() bool) (s *standstills, stop func()) {
	s = &standstills{warnings: warnings, alive: time.Now()}
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { repeatUntil(done, func() { s.soFar() }) })
	if isCallerStopped != nil {
		// This needs its own goroutine. After a system call, a goroutine can wait for seconds behind all others of a
		// busy process, and its silence would look like a standstill.
		wg.Go(func() { s.watchCaller(done, isCallerStopped) })
	}
	return s, func() {
		close(done)
		wg.Wait()
	}
}

// watchCaller counts only the start of the caller's standstill. The clock of a later call starts when the caller goes on.
func (s *standstills) watchCaller(done <-chan struct{}, isCallerStopped func() bool) {
	wasStopped := false
	repeatUntil(done, func() {
		isStopped := isCallerStopped()
		if isStopped && !wasStopped {
			s.add()
		}
		wasStopped = isStopped
	})
}

func repeatUntil(done <-chan struct{}, look func()) {
	ticker := time.NewTicker(minStandstill / 5)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			look()
		case <-done:
			return
		}
	}
}

func (s *standstills) add() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.count++
}

// soFar returns the number of standstills. It looks at the clock itself, because after a standstill the timer of a
// time limit can fire before the ticker.
func (s *standstills) soFar() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Sub(s.alive) > minStandstill {
		s.count++
	}
	s.alive = now
	return s.count
}

// fromNow returns a function that returns [errStandstill] if the process has stood still since this call.
func (s *standstills) fromNow() (check func() error) {
	if s == nil {
		return func() error { return nil }
	}
	before := s.soFar()
	return func() error {
		if s.soFar() == before {
			return nil
		}
		s.warnings.Warn(notice.Standstill, "the job stood still, as when it is suspended. The rollouts and rewards that were under way "+
			"are repeated, and a time limit that ran out meanwhile does not count")
		return errStandstill
	}
}

// askUndisturbed is [rewardScorer.ask], but it repeats a call during which the process has stood still.
func (j *rewardScorer) askUndisturbed(ctx context.Context, p Reward, samples []reward.Sample) []reward.Score {
	// The first call can have changed the environment's object, as a reward that empties its log does. So the group
	// must be played again.
	hasSession := slices.ContainsFunc(samples, func(s reward.Sample) bool { return s.Session != "" })
	mayReadEnv := p.ReadsEnv || p.TakesEpisode
	canRepeat := !hasSession || !mayReadEnv
	for repeats := 0; ; repeats++ {
		check := j.standstills.fromNow()
		scores := j.ask(ctx, p, samples)
		err := check()
		if err == nil || ctx.Err() != nil {
			return scores
		}
		if !canRepeat || repeats == maxRepeats {
			f := blame.Failure(blame.Outage, causeStandstill, err)
			return slices.Repeat([]reward.Score{{Failure: f}}, len(samples))
		}
	}
}
