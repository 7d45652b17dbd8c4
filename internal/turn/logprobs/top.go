package logprobs

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"focus/rollout"
)

// Candidate is an id that the sampler could draw, with its logprob.
type Candidate struct {
	ID      rollout.TokenID
	Logprob float32
}

// Top has the K most likely ids and their logprobs for each sampled token of a reply, one row after the other.
type Top struct {
	K        int
	IDs      []rollout.TokenID
	Logprobs []float32
}

// Add appends the row of one token. It sorts the candidates, and fills the row with -1 and -Inf if there are fewer than
// K of them.
func (t *Top) Add(candidates []Candidate) {
	slices.SortFunc(candidates, func(a, b Candidate) int { return cmp.Or(cmp.Compare(b.Logprob, a.Logprob), cmp.Compare(a.ID, b.ID)) })
	for i := range t.K {
		c := Candidate{ID: -1, Logprob: float32(math.Inf(-1))}
		if i < len(candidates) {
			c = candidates[i]
		}
		t.IDs = append(t.IDs, c.ID)
		t.Logprobs = append(t.Logprobs, c.Logprob)
	}
}

// Row returns the row of token i.
func (t *Top) Row(i int) TopRow {
	return TopRow{IDs: t.IDs[i*t.K : (i+1)*t.K], Logprobs: t.Logprobs[i*t.K : (i+1)*t.K]}
}

// Arrays returns the two named arrays for a reply that follows a prompt of so many ids.
func (t *Top) Arrays(promptLen int) rollout.Arrays {
	return rollout.Arrays{
		rollout.IntArray(rollout.ArrayTopIDs, promptLen, t.IDs, t.K),
		rollout.FloatArray(rollout.ArrayTopLogprobs, promptLen, t.Logprobs, t.K),
	}
}

// TopRow has the most likely ids of one token and their logprobs, best first, and then the fillers.
type TopRow struct {
	IDs      []rollout.TokenID
	Logprobs []float32
}

// Kept returns the ids without the fillers.
func (r TopRow) Kept() []rollout.TokenID {
	if n := slices.Index(r.IDs, -1); n >= 0 {
		return r.IDs[:n]
	}
	return r.IDs
}

// CheckFillers returns an error unless only -1 and -Inf follow the first id of -1.
func (r TopRow) CheckFillers() error {
	for i := len(r.Kept()); i < len(r.IDs); i++ {
		if r.IDs[i] != -1 || !math.IsInf(float64(r.Logprobs[i]), -1) {
			return fmt.Errorf("place %d has the id %d and the logprob %v instead of -1 and -Inf", i, r.IDs[i], r.Logprobs[i])
		}
	}
	return nil
}

const (
	// sameLogprob is how far two reports of one logprob may differ.
	sameLogprob = 1e-4
	// sameMass is how far a sum of probabilities may be off. Some servers compute logprobs in bfloat16.
	sameMass = 0.05
)

// Check returns an error unless the row can be the top of the distribution from which the token was sampled.
func (r TopRow) Check(sampled Candidate) error {
	if err := r.CheckFillers(); err != nil {
		return err
	}
	ids := r.Kept()
	mass := 0.0
	for i, lp := range r.Logprobs[:len(ids)] {
		isLogprob := lp <= sameLogprob && !math.IsInf(float64(lp), -1) // false for NaN
		if ids[i] < 0 || !isLogprob || i > 0 && lp > r.Logprobs[i-1] {
			return fmt.Errorf("place %d has the id %d and the logprob %v, which is impossible or out of order", i, ids[i], lp)
		}
		mass += math.Exp(float64(lp))
	}
	isWhole := len(ids) < len(r.IDs) // a row with fillers has all ids that the sampler could draw
	at := slices.Index(ids, sampled.ID)
	switch {
	case len(slices.Compact(slices.Sorted(slices.Values(ids)))) < len(ids):
		return errors.New("an id is there twice")
	case at >= 0 && math.Abs(float64(r.Logprobs[at]-sampled.Logprob)) > sameLogprob:
		return fmt.Errorf("they give the sampled id %d the logprob %v, but its own is %v", sampled.ID, r.Logprobs[at], sampled.Logprob)
	case at < 0 && (isWhole || sampled.Logprob > r.Logprobs[len(ids)-1]+sameLogprob):
		return fmt.Errorf("they lack the sampled id %d, which has the logprob %v", sampled.ID, sampled.Logprob)
	case mass > 1+sameMass || isWhole && mass < 1-sameMass:
		return fmt.Errorf("the probabilities of %d ids in %d places add up to %.3f", len(ids), len(r.IDs), mass)
	}
	return nil
}

// AreSampledFrom reports whether logprobs of this mode are those of the distribution that sp samples from.
func AreSampledFrom(mode rollout.LogprobMode, sp rollout.SamplingParams) bool {
	return mode == rollout.LogprobsProcessed || sp.Temperature == 1 && !sp.Truncates()
}
