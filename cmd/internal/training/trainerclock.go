package training

import (
	"time"

	"focus/internal/batch/tally"
)

// activity says who works at a moment of a training.
type activity int

const (
	// notBegun is the time before the trainer has first asked for rollouts, and evaluating that of an evaluation.
	// Neither is counted.
	notBegun activity = iota
	evaluating
	trainerWaits
	bothWork
	jobWaits
	loadingWeights
)

// trainerClock divides the time of a training between the job and its trainer.
type trainerClock struct {
	activity activity
	since    time.Time
	// step has the time since the last step, and all has the time of this process.
	step, all tally.Trainer
}

// advance counts the time since its last call for the activity of that call.
func (c *trainerClock) advance(now time.Time, next activity) {
	if c.activity == notBegun && next != trainerWaits {
		return
	}
	if c.activity != notBegun && c.activity != evaluating {
		seconds := now.Sub(c.since).Seconds()
		c.activity.addTo(&c.step, seconds)
		c.activity.addTo(&c.all, seconds)
	}
	c.activity, c.since = next, now
}

func (a activity) addTo(t *tally.Trainer, seconds float64) {
	t.Total += seconds
	if a == trainerWaits {
		t.Waited += seconds
	}
	if a == jobWaits || a == loadingWeights {
		t.Idle += seconds
	}
	if a == loadingWeights {
		t.Loading += seconds
	}
}

// tick tells the clock what the training does from now on. The caller holds the lock.
func (s *Session) tick() {
	next := bothWork
	switch {
	case s.unfilled > 0 || len(s.calls) > 0:
		next = trainerWaits
	case s.policyUsers > 0:
		next = evaluating
	case s.weights.moving && s.weights.pause == nil:
		next = loadingWeights
	case s.weights.moving || len(s.playing) == 0:
		next = jobWaits
	}
	s.clock.advance(time.Now(), next)
}

// takeTrainerTime returns the time since the last step, and begins to measure anew. The caller holds the lock.
func (s *Session) takeTrainerTime() tally.Trainer {
	s.tick()
	ahead := s.cfg.MaxStaleness > 0 && s.lastSize.Load() > 0
	step := s.clock.step
	s.clock.step = tally.Trainer{}
	step.Ahead, s.clock.all.Ahead = ahead, ahead
	// The summary counts up to the last step, and not what the caller does after it. A caller that has never changed
	// the weights may be a person at a notebook.
	if s.schedule.updates > 0 {
		s.run.ReportTrainer(s.clock.all)
	}
	return step
}
