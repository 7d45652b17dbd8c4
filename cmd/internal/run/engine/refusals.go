package engine

import (
	"cmp"

	"focus/cmd/internal/run/tally"
	"focus/rollout"
)

const (
	// maxRefused is the number of rollouts with a refused request that can stop a job.
	maxRefused = 3
	// refusedShare lets one rollout in so many have a refused request. A model with a shell can send any request, and
	// three of those must not stop a long training.
	refusedShare = 100
)

// Refusals counts the rollouts in which the gateway has refused a request of the program. They come from single
// choices of the model, such as a call of one tool, so they need not come in a row.
type Refusals struct {
	Count int
	// First describes the first refusal.
	First string
}

func (r *Refusals) add(other Refusals) {
	r.Count += other.Count
	r.First = cmp.Or(r.First, other.First)
}

// TooManyRefusals returns an error if several rollouts had a refused request, and they are more than their share.
func (b *Breaker[G]) TooManyRefusals() error {
	if b.Plays.Refused.Count < maxRefused {
		return nil
	}
	return b.RefusalsAtEnd()
}

// RefusalsAtEnd is like TooManyRefusals for a job that has played its last task. One refusal is enough then, so that
// a small trial fails as the large job would.
func (b *Breaker[G]) RefusalsAtEnd() error {
	refused := b.Plays.Refused
	if b.limit <= 0 || refused.Count*refusedShare <= refused.Count+b.Plays.Good {
		return nil
	}
	return refused.gaveUp()
}

func (r Refusals) gaveUp() error {
	return &GaveUpError{Refused: r.Count, Last: &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: tally.RefusedRequest, Detail: r.First}}
}
