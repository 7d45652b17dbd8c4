package tinylm

import (
	"errors"
	"fmt"
	"math"
	"sync/atomic"

	"focus/internal/turn/logprobs"
)

// request asks an Engine to continue ids, to score them, or both.
type request struct {
	IDs       []int32     // the prompt; at least one id
	MaxTokens int         // most ids to sample, limited by the room in the window; 0 samples none
	Sampling  sampling    // how ids are sampled
	Stop      []int32     // ids that end the reply; the one that matched is part of it
	Mode      logprobMode // which logprobs the result has
	Masks     bool        // also return the set of ids that each id was drawn from; needs the mode processedLogprobs
	Top       int         // also return so many of the most likely ids with each sampled id
	Score     bool        // also return the raw logprob of every prompt id
	top, from int         // with Score: how many of the most likely ids to return, and the first position that is scored

	// ends reports whether the ids sampled so far end the reply. It may be nil.
	ends func(sampled []int32) bool
	// maxRepeated is the size of a loop that ends the reply; 0 is no limit.
	maxRepeated int
	// sampled counts each id when it is drawn. It may be nil.
	sampled *atomic.Int64
	// onToken gets each id when it is drawn. It may be nil.
	onToken func(id int32, logprob float32, topIDs []int32, topLogprobs []float32)
}

// finish says why a reply ended.
type finish string

const (
	// finishStop means that an id of request.Stop was sampled; it is the last of result.IDs.
	finishStop finish = "stop"
	// finishLength means that the reply reached MaxTokens or the end of the window.
	finishLength finish = "length"
)

// result is the answer to a request.
type result struct {
	IDs         []int32   // sampled ids
	Logprobs    []float32 // one for each of IDs, as request.Mode says
	Scores      []float32 // with request.Score: the raw logprob of each prompt id; NaN for the first
	topIDs      []int32
	topLogprobs []float32
	Masks       [][]int32    // with request.Masks: one set for each of IDs
	Top         logprobs.Top // with request.Top: one row for each of IDs
	Finish      finish
	Matched     int32 // the stop id that was sampled; -1 with finishLength
	Cached      int   // prompt positions that were in the prefix cache
}

var (
	// ErrClosed means that the engine was closed.
	ErrClosed = errors.New("tinylm engine is closed")
	// errRequest means that a request is invalid. Another try does not help.
	errRequest = errors.New("invalid tinylm request")
)

// windowError says that a prompt leaves no room in the model's window. It is also an errRequest.
type windowError struct {
	Prompt, Window int // ids
}

func (e *windowError) Error() string {
	return fmt.Sprintf("prompt of %d ids leaves no room in a window of %d", e.Prompt, e.Window)
}

// Is makes every windowError an errRequest.
func (e *windowError) Is(target error) bool { return target == errRequest }

// check refuses requests that the model cannot serve.
func (r *request) check(c *Config) error {
	room := c.Window - len(r.IDs)
	if room < 0 || (room == 0 && r.MaxTokens > 0) {
		return &windowError{Prompt: len(r.IDs), Window: c.Window}
	}
	l := r.Sampling
	switch {
	case len(r.IDs) == 0:
		return fmt.Errorf("%w: empty prompt", errRequest)
	case r.MaxTokens < 0:
		return fmt.Errorf("%w: max tokens %d", errRequest, r.MaxTokens)
	case !(l.Temperature >= 0) || math.IsInf(l.Temperature, 1):
		return fmt.Errorf("%w: temperature %g", errRequest, l.Temperature)
	case !(l.TopP >= 0 && l.TopP <= 1):
		return fmt.Errorf("%w: top_p %g is not in [0,1]", errRequest, l.TopP)
	case !(l.MinP >= 0 && l.MinP <= 1):
		return fmt.Errorf("%w: min_p %g is not in [0,1]", errRequest, l.MinP)
	}
	for i, id := range r.IDs {
		if id < 0 || int(id) >= c.Vocab {
			return fmt.Errorf("%w: id %d at position %d is outside the vocabulary of %d", errRequest, id, i, c.Vocab)
		}
	}
	return nil
}
