package engine

import (
	"context"
	"math"

	"focus/internal/batch/events"
	"focus/internal/fault/blame"
	"focus/internal/host/account"
	"focus/internal/resume/replies"
	"focus/rollout"
	"focus/search"
)

// Values is a value model.
type Values struct {
	// Ask returns the estimated value of each state in path, or nil where it has none. The states belong to one
	// expansion, which starts at from.
	Ask func(ctx context.Context, with Access, from *rollout.State, path []rollout.State) ([]*float64, error)
	// EveryNode says that Ask gets every state of a successful expansion, including its end. Otherwise it gets only the
	// checkpoints from which a search can go on.
	EveryNode bool
	// ReadsPictures says that Ask may get states with pictures.
	ReadsPictures bool
}

// estimates has the value model's results for some checkpoints of an expansion. places has their indexes in the path,
// and why counts the unusable results by their cause.
type estimates struct {
	places []int
	values []*float64
	why    map[string]int
}

// askValues asks the value model about the checkpoints of an attempt, before the job's rewards run. An
// error fails the attempt and leaves no path: without its values, a beam would rank the nodes by
// confidence, and the rows would not show that.
//
//go:noinline
func (e *expander) askValues(ctx context.Context, at *expansionRun, log *replies.Answers, cost *search.Cost) error {
	var states []rollout.State
	var got estimates
	for i, c := range at.path {
		hasFailed := c.State.Done() && !c.State.Reason().Scored()
		if e.values.EveryNode && !hasFailed || c.Branchable && !at.x.Probe {
			states = append(states, c.State)
			got.places = append(got.places, i)
		}
	}
	if len(states) == 0 {
		return nil
	}
	defer account.Begin(ctx, account.Methods).End()
	with := Access{Task: &at.task, Player: at.Player, Log: log, Replies: at.replies, Policy: e.replies.policy, Observer: at.observer, cost: cost}
	with.tools = firstTools(&states[0])
	err := blame.Await(ctx, func() error {
		return got.fill(func() ([]*float64, error) { return e.values.Ask(ctx, with, &at.from, states) })
	})
	if err != nil {
		at.discardAttempt()
		return err
	}
	at.estimates = got
	return nil
}

// estimated returns the checkpoints of the last attempt with the value model's estimates. It also reports the estimates
// to the observer.
func (at *expansionRun) estimated() []search.Checkpoint {
	out := make([]search.Checkpoint, len(at.path))
	for i, c := range at.path {
		out[i] = search.Checkpoint{State: c.State, Branchable: c.Branchable, Replay: c.Replay}
	}
	for i, place := range at.estimates.places {
		out[place].Estimate = at.estimates.values[i]
	}
	if got := at.estimates; got.places != nil {
		at.observer.Observe(events.Valued{Values: got.values, Why: got.why})
	}
	return out
}

// These are the causes of missing values that the engine detects, and that the value model does not count itself.
const (
	causePanic     = "panic"
	causeLength    = "wrong_length"
	causeNotFinite = "not_finite"
)

// fill calls the value model, and stores one value for each checkpoint. A value that is missing or not
// finite is stored as nil.
func (s *estimates) fill(ask func() ([]*float64, error)) error {
	s.values, s.why = make([]*float64, len(s.places)), map[string]int{}
	defer func() {
		if recover() != nil {
			s.why[causePanic] = len(s.places)
		}
	}()
	got, err := ask()
	if len(got) != len(s.places) {
		s.why[causeLength] = len(s.places)
		return err
	}
	for i, v := range got {
		switch {
		case v == nil:
		case math.IsNaN(*v) || math.IsInf(*v, 0):
			s.why[causeNotFinite]++
		default:
			s.values[i] = v
		}
	}
	return err
}
