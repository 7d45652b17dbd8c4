package value

import (
	"context"
	"fmt"
	"math"

	"focus/rollout"
)

// Func is a value model in Go. It returns the expected reward of the rollouts that go on from s, and is also called
// with their ends. It must be safe for concurrent use, and must not change s.
//
// The state has the ground truth and the rewards of the environment. A value that reads them lets the search choose by
// what the policy does not know.
type Func func(ctx context.Context, s rollout.State) (float64, error)

// Values returns the value of each state. It returns an error if the function does, if it panics, or if a value is not
// finite. In a job, the rollout then has no reward.
func (f Func) Values(ctx context.Context, states []rollout.State) (values []*float64, err error) {
	defer func() {
		if r := recover(); r != nil {
			values = nil
			err = funcError{fmt.Errorf("the value function panicked: %v", r), causeRaised}
		}
	}()
	for _, s := range states {
		v, err := f(ctx, s)
		if err != nil {
			return nil, funcError{fmt.Errorf("the value function returned an error: %w", err), causeRaised}
		}
		if math.IsNaN(v) || math.IsInf(v, 0) {
			return nil, funcError{fmt.Errorf("the value function returned %v", v), causeBadResult}
		}
		values = append(values, &v)
	}
	return values, nil
}

// These are the causes with which a value function fails. A value function in Python has the same ones.
const (
	causeRaised    = "value_raised"
	causeBadResult = "value_bad_result"
)

// funcError is the error of a value function, with the cause under which a [rollout.Failure] reports it.
type funcError struct {
	error
	cause string
}

func (e funcError) Unwrap() error { return e.error }
func (e funcError) Cause() string { return e.cause }

// Temporary reports whether it may help to play the rollout again.
func (e funcError) Temporary() bool { return e.cause == causeRaised }
