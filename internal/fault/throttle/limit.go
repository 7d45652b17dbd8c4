package throttle

import "focus/internal/fault/blame"

// limit is a number of tries that may run at once. Losses halve it. The zero value lets any number run.
type limit struct {
	running int
	// most is 0 if there is no limit. halvings counts how often it was lowered.
	most     float64
	halvings int
}

// place is held by a try that runs. It tells whether the limit has changed meanwhile.
type place struct{ halvings int }

func (l *limit) hasRoom() bool { return l.most == 0 || l.running < int(l.most) }

func (l *limit) take() place {
	l.running++
	return place{l.halvings}
}

func (l *limit) halvedSince(p place) bool { return l.halvings != p.halvings }

func (l *limit) halve() {
	l.most = float64(max(1, l.running/2))
	l.halvings++
}

func (l *limit) raise(by float64) {
	if l.most > 0 {
		l.most += by
	}
}

// retryLimit is the limit of work that a neighbour has cost a try.
//
// Take a Python worker that leaks memory, and dies after 100 calls. If its 50 rollouts of 5 calls all begin
// again together, none ends before it dies again.
type retryLimit struct {
	limit
	// soloFailures counts the losses in a row of the only retry that ran.
	soloFailures int
}

// hasRoom lets all run once single retries keep failing, because waiting is useless then.
func (l *retryLimit) hasRoom() bool { return l.limit.hasRoom() || l.soloFailures >= MaxFreeRetries }

// leave gives up a place, and learns from the error of its try. waiting is how many other retries wait.
func (l *retryLimit) leave(p place, err error, waiting int) {
	switch {
	case blame.Of(err) == blame.Neighbour && !l.halvedSince(p):
		// One death of a worker fails all its rollouts. Only the first of them halves the limit.
		if l.running == 1 {
			l.soloFailures++
		}
		l.halve()
	case err == nil:
		l.soloFailures = 0
		if l.running == 1 && waiting == 0 {
			l.most = 0 // the last retry has ended
		} else if l.most > 0 {
			l.raise(1 / l.most)
		}
	}
	l.running--
}
