package tinylm

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"
)

// Request asks an Engine to continue ids, to score them, or both.
type Request struct {
	IDs       []int32  // the prompt; at least one id
	MaxTokens int      // most ids to sample, limited by the room in the window; 0 samples none
	Sampling  Sampling // how ids are sampled
	Stop      []int32  // ids that end the reply; the one that matched is part of it
	Mode      Mode     // which logprobs the result has
	Masks     bool     // also return the set of ids that each id was drawn from; needs the mode Processed
	Score     bool     // also return the raw logprob of every prompt id
	top, from int      // with Score: how many of the most likely ids to return, and the first position that is scored

	// ends reports whether the ids sampled so far end the reply. It may be nil.
	ends func(sampled []int32) bool
	// maxRepeated is the size of a loop that ends the reply; 0 is no limit.
	maxRepeated int
	// sampled counts each id when it is drawn. It may be nil.
	sampled *atomic.Int64
	// onToken gets each id when it is drawn. It may be nil.
	onToken func(id int32, logprob float32)
}

// Finish says why a reply ended.
type Finish string

const (
	// FinishStop means that an id of Request.Stop was sampled; it is the last of Result.IDs.
	FinishStop Finish = "stop"
	// FinishLength means that the reply reached MaxTokens or the end of the window.
	FinishLength Finish = "length"
)

// Result is the answer to a Request.
type Result struct {
	IDs         []int32   // sampled ids
	Logprobs    []float32 // one for each of IDs, as Request.Mode says
	Scores      []float32 // with Request.Score: the raw logprob of each prompt id; NaN for the first
	topIDs      []int32
	topLogprobs []float32
	Masks       [][]int32 // with Request.Masks: one set for each of IDs
	Finish      Finish
	Matched     int32 // the stop id that was sampled; -1 with FinishLength
	Cached      int   // prompt positions that were in the prefix cache
}

var (
	// ErrClosed means that the engine was closed.
	ErrClosed = errors.New("tinylm engine is closed")
	// ErrRequest means that a request is invalid. Another try does not help.
	ErrRequest = errors.New("invalid tinylm request")
)

// WindowError says that a prompt leaves no room in the model's window. It is also an ErrRequest.
type WindowError struct {
	Prompt, Window int // ids
}

func (e *WindowError) Error() string {
	return fmt.Sprintf("prompt of %d ids leaves no room in a window of %d", e.Prompt, e.Window)
}

// Is makes every WindowError an ErrRequest.
func (e *WindowError) Is(target error) bool { return target == ErrRequest }

// check refuses requests that the model cannot serve.
func (r *Request) check(c *Config) error {
	room := c.Window - len(r.IDs)
	if room < 0 || (room == 0 && r.MaxTokens > 0) {
		return &WindowError{Prompt: len(r.IDs), Window: c.Window}
	}
	l := r.Sampling
	switch {
	case len(r.IDs) == 0:
		return fmt.Errorf("%w: empty prompt", ErrRequest)
	case r.MaxTokens < 0:
		return fmt.Errorf("%w: max tokens %d", ErrRequest, r.MaxTokens)
	case !(l.Temperature >= 0) || math.IsInf(l.Temperature, 1):
		return fmt.Errorf("%w: temperature %g", ErrRequest, l.Temperature)
	case !(l.TopP >= 0 && l.TopP <= 1):
		return fmt.Errorf("%w: top_p %g is not in [0,1]", ErrRequest, l.TopP)
	case !(l.MinP >= 0 && l.MinP <= 1):
		return fmt.Errorf("%w: min_p %g is not in [0,1]", ErrRequest, l.MinP)
	}
	for i, id := range r.IDs {
		if id < 0 || int(id) >= c.Vocab {
			return fmt.Errorf("%w: id %d at position %d is outside the vocabulary of %d", ErrRequest, id, i, c.Vocab)
		}
	}
	return nil
}
