package engine

import (
	"cmp"

	"focus/internal/batch/facts"
	"focus/rollout"
)

const (
	// maxRefused is the least number of rollouts with a refused request of the agent program that can
	// stop a running job.
	maxRefused = 3
	// refusedShare sets the tolerated share of rollouts with a refused request: one in 100. A model with a shell can
	// send any request, and three such requests must not stop a long training.
	refusedShare = 100
)

// Refusals counts the rollouts in which the gateway has refused a request of the agent program. Refusals come from
// single choices of the model, such as a call of one tool, so they need not come in a row.
type Refusals struct {
	Count int
	// First describes the first request that was refused.
	First string
}

func (r *Refusals) add(other Refusals) {
	r.Count += other.Count
	r.First = cmp.Or(r.First, other.First)
}

// TooManyRefusals returns an error if several rollouts had a refused request, and they are more than 1 %
// of all rollouts.
func (b *Breaker[G]) TooManyRefusals() error {
	if b.Plays.Refused.Count < maxRefused {
		return nil
	}
	return b.RefusalsAtEnd()
}

// RefusalsAtEnd returns an error if more than 1 % of the rollouts had a refused request, for a job that has played its
// last task. One refusal can be enough then, so that a small trial fails as the large job would.
func (b *Breaker[G]) RefusalsAtEnd() error {
	refused := b.Plays.Refused
	if b.limit <= 0 || refused.Count*refusedShare <= refused.Count+b.Plays.Good {
		return nil
	}
	return refused.gaveUp()
}

func (r Refusals) gaveUp() error {
	return &GaveUpError{Refused: r.Count, Last: &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: facts.RefusedRequest, Detail: r.First}}
}
