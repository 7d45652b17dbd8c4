package server

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"focus/policy/internal/dialect"
	"focus/rollout"
)

// A policy can be certain of a few ids in a row, so a few equal logprobs are
// normal. Many equal logprobs are rare.
const (
	// scoreAfter is how many ids in a row may have the same logprob before the
	// server must score them.
	scoreAfter = 16
	// refuseAfter is how many ids in a row may have the same logprob on a server
	// that cannot score.
	refuseAfter = 128
	// sinceStart is added to the count when no reply has had different logprobs yet.
	sinceStart = 1 << 30
	// sameLogprob is the largest difference between two logprobs that count as
	// equal.
	sameLogprob = 1e-6
	// scoreError is the largest difference that rounding can cause between the
	// logprob of a reply and the score of the same id.
	scoreError = 0.01
)

// repeats counts how many ids in a row had the same logprob, over all replies.
// The state is the bits of the logprob and the count. All requests share it, so
// it is written only when it changes: nearly all replies have different logprobs
// and leave it at 0.
type repeats struct {
	state atomic.Uint64
	// confirmed is true after scores have agreed with the logprobs of a reply.
	confirmed atomic.Bool
}

// suspect starts the count as if many ids had logprob 0, so that a server that
// only sends zeros is noticed at its first reply.
func (r *repeats) suspect() { r.state.Store(sinceStart) }

func (r *repeats) reset() {
	if r.state.Load() != 0 {
		r.state.Store(0)
	}
}

// add returns the count after a reply; 0 when the reply has different logprobs.
func (r *repeats) add(logprobs []float32) int {
	if !constant(logprobs) {
		r.reset()
		return 0
	}
	value := logprobs[0]
	for {
		old := r.state.Load()
		run := len(logprobs)
		if math.Abs(float64(math.Float32frombits(uint32(old>>32))-value)) <= sameLogprob {
			run += int(uint32(old))
		}
		run = min(run, math.MaxInt32)
		if r.state.CompareAndSwap(old, uint64(math.Float32bits(value))<<32|uint64(run)) {
			return run
		}
	}
}

// constant reports whether all logprobs are equal.
func constant(logprobs []float32) bool {
	return !slices.ContainsFunc(logprobs, func(lp float32) bool {
		return math.Abs(float64(lp-logprobs[0])) > sameLogprob
	})
}

// checkConstant returns an error if the reply's logprobs are all equal and
// cannot come from the model. See invariant 8 of the package.
func (c *replyChecker) checkConstant(ctx context.Context, r *replica, o *dialect.Request, part dialect.Piece) error {
	processed := c.served.modeFor(r, o.Sampling) != rollout.LogprobsRaw
	greedy, scores := o.Sampling.Temperature == 0 || o.Sampling.TopK == 1, r.probeResult.Load().Score
	if len(part.IDs) == 0 || !constant(o.Earlier) {
		return nil // a reply that falls into a loop is certain for whole parts
	}
	if processed && part.Logprobs[0] == 0 && (greedy || o.Sampling.Truncates() && (!scores || r.repeats.confirmed.Load())) {
		return nil // greedy sampling and truncation can leave one id to choose from
	}
	run, value := r.repeats.add(part.Logprobs), part.Logprobs[0]
	if !scores {
		if run < refuseAfter {
			return nil
		}
		ids := fmt.Sprintf("at least %d ids in a row", refuseAfter)
		if run >= sinceStart {
			ids = "all ids since the start"
		}
		return r.conn.BadReply(fmt.Errorf("%s have logprob %v, and the server cannot score them to confirm it; do its logprobs come from the model?", ids, value))
	}
	if run < scoreAfter {
		return nil
	}
	c.stats.rescored.Add(1)
	// Scores are computed before temperature and truncation.
	comparable := !processed || o.Sampling.Temperature == 1 && !o.Sampling.Truncates()
	if err := c.confirm(ctx, r, o, part, comparable); err != nil {
		return err
	}
	r.repeats.reset()
	r.repeats.confirmed.Store(true)
	return nil
}

// confirm asks the rank that has sampled a reply with equal logprobs to score its ids.
func (c *replyChecker) confirm(ctx context.Context, r *replica, o *dialect.Request, part dialect.Piece, comparable bool) error {
	prompt := o.Prompt
	n := len(part.IDs)
	if slices.Contains(c.model.pictureIDs, part.IDs[n-1]) {
		n-- // the server would look for its picture
	}
	if window := c.served.common.Load().Window; window > 0 {
		n = min(n, window-1-prompt.Len()) // the server also samples one id
	}
	again := scoreRequest(prompt.Append(part.IDs[:n]...))
	again.Rank = o.Rank
	scores, err := c.sender.sendShort(ctx, r, r.probeResult.Load(), again)
	if err != nil {
		return fmt.Errorf("score %d ids that all came with logprob %v: %w", len(part.IDs), part.Logprobs[0], err)
	}
	return r.conn.BadReply(contradiction(part, scores.Logprobs, prompt.Len(), comparable))
}

// contradiction returns an error if the scores do not confirm a reply whose
// logprobs are all equal.
func contradiction(part dialect.Piece, scores []float32, prompt int, comparable bool) error {
	if len(scores) > 1 && constant(scores[1:]) {
		return fmt.Errorf("all %d ids of the reply have logprob %v, and all ids of the prompt have logprob %v: the server's logprobs do not come from the model",
			len(part.IDs), part.Logprobs[0], scores[1])
	}
	for i, score := range scores[prompt:] {
		if comparable && math.Abs(float64(score-part.Logprobs[i])) > scoreError {
			return fmt.Errorf("all %d ids of the reply have logprob %v, but the server scores id %d at position %d with %v: the logprobs of its replies do not come from the model",
				len(part.IDs), part.Logprobs[0], part.IDs[i], i, score)
		}
	}
	return nil
}
