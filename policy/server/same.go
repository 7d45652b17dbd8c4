package server

import (
	"context"
	"errors"
	"fmt"
	"math"

	"focus/policy"
)

// Mean differences between the logprobs of a text, in nats.
const (
	// otherWeights is more than any engine's rounding explains.
	otherWeights = 0.1
	// trained counts as a change of the weights if a replica is also much closer to the old ones.
	trained = 0.03
)

// fits refuses a replica whose replies could not stand beside those of the others.
func (o *found) fits(s *Capabilities) error {
	switch d := distance(o.Loaded.Logprobs, s.Loaded.Logprobs); {
	case o.Model != s.Model && (!o.id.Dialect.Renames || !o.Score || !s.Score):
		return fmt.Errorf("has the model %q, but the job has %q; all replicas must serve the same one", o.Model, s.Model)
	case o.Weights == s.Weights && d > otherWeights:
		return fmt.Errorf("has another model or other weights than the job's %q: the logprobs of a fixed text differ by %.2f on average; load the same checkpoint", s.Model, d)
	case o.Window < s.Window:
		return fmt.Errorf("has a window of %d ids, but the job uses %d; start it like the others", o.Window, s.Window)
	case o.Mode != "" && s.Mode != "" && o.Mode != s.Mode:
		return fmt.Errorf("has %s logprobs, but the job has %s ones; start it like the others", o.Mode, s.Mode)
	case s.Score && !o.Score:
		return errors.New("cannot score a prompt, but the other replicas can; start it like them")
	}
	return nil
}

// reverted reports whether logprobs are clearly those of the first weights and not of the newest.
func reverted(got, first, newest policy.Logprobs) bool {
	return distance(got, newest) > max(trained, 4*distance(got, first))
}

// distance returns the mean difference of the logprobs that both have.
func distance(a, b policy.Logprobs) (mean float64) {
	n := min(len(a), len(b))
	for i := range n {
		mean += math.Abs(float64(a[i]-b[i])) / float64(n)
	}
	return mean
}

// fingerprint lets r score the fixed text, if it has the newest weights and nobody has done so yet.
// Weights with a label of their own need no more. It waits for a moment without requests, because
// scoring beside them kills vLLM on a CPU with --enable-lora.
func (p *Policy) fingerprint(ctx context.Context, r *replica) {
	w, b := p.weights.Load(), p.newProbe(r)
	open, _ := r.member.Open()
	if w.logprobs.Load() != nil || w.label != p.server.Load().Weights || open > 0 || !b.Score || !p.works(r) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	if b.scores(ctx) == nil && b.Score {
		w.logprobs.Store(&b.Loaded.Logprobs)
	}
}
