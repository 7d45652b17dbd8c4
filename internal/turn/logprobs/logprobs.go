// Package logprobs has what the users of a model's scores share: the check of an answer, and the error of a request.
// It also builds and checks the top logprobs of sampled tokens.
package logprobs

import (
	"fmt"
	"math"

	"focus/rollout"
)

// Check refuses an answer unless it is for n ids with k alternatives each. It rounds logprobs above 0 down.
func Check(logprobs []float32, topIDs []rollout.TokenID, topLogprobs []float32, n, k int) error {
	if len(logprobs) != n || len(topIDs) != n*k || len(topLogprobs) != n*k {
		return fmt.Errorf("it gives %d logprobs and %d most likely ids for %d ids and top_k %d", len(logprobs), len(topIDs), n, k)
	}
	for _, list := range [][]float32{logprobs, topLogprobs} {
		for i, lp := range list {
			// A logprob a little above 0 is a rounding error. NaN fails this comparison too. Like -Inf, it
			// would become part of an advantage.
			inRange := lp <= 1e-4
			if !inRange || math.IsInf(float64(lp), 0) {
				return fmt.Errorf("it gives the logprob %v", lp)
			}
			list[i] = min(lp, 0)
		}
	}
	return nil
}

// RequestError says which of several requests has failed, so that an adapter can name the user's line.
type RequestError struct {
	Index int
	Err   error
}

func (e *RequestError) Error() string { return fmt.Sprintf("score request %d: %v", e.Index, e.Err) }

func (e *RequestError) Unwrap() error { return e.Err }

// InvalidError says that a request cannot be scored as it is. Err never is the refusal of a chat template: the agent
// would take that for a fault of the model, and give the rollout a reward.
type InvalidError struct{ Err error }

func (e InvalidError) Error() string { return e.Err.Error() }

func (e InvalidError) Unwrap() error { return e.Err }

// Cause implements the cause of a [rollout.Failure].
func (InvalidError) Cause() string { return "score_bad_request" }

// Temporary returns false, because the same request would fail again.
func (InvalidError) Temporary() bool { return false }
