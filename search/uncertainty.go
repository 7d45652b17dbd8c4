package search

import (
	"fmt"
	"iter"
	"slices"

	"focus/rollout"
)

// Uncertainty measures how unsure the policy was on an edge, from the recorded
// logprobs.
type Uncertainty interface {
	// Name returns the name in a job file.
	Name() string
	// Score returns a higher number if the policy was less sure, in nats. It
	// returns false if a turn has no logprobs or there is no sampled id.
	Score(turns iter.Seq[*rollout.Turn]) (float64, bool)
}

// Surprise returns −log p of each sampled id, in nats. Fold turns are left out,
// because they decide nothing about the task. It returns false if a turn has
// ids but no logprobs, or there is no id.
//
// The surprise of a sampled id is an unbiased one-sample estimate of the
// entropy, if the logprob belongs to the distribution that was sampled from:
// with processed logprobs, or at temperature 1 without truncation. Otherwise
// the mean surprise is a cross-entropy. The papers compute the entropy over the
// ten most likely ids, which has less noise and some bias.
func Surprise(turns iter.Seq[*rollout.Turn]) ([]float64, bool) {
	var out []float64
	for t := range turns {
		n := t.Context.Len() - t.PrefixLen
		if t.Tag == rollout.TagFold || n == 0 {
			continue
		}
		if len(t.Logprobs) != n {
			return nil, false
		}
		for _, lp := range t.Logprobs {
			out = append(out, 0-float64(lp))
		}
	}
	return out, len(out) > 0
}

// MeanSurprise is the mean over all ids of the edge, as in AT²PO (arXiv
// 2601.04767) and DeepSearch (arXiv 2509.25454).
type MeanSurprise struct{}

// MaxSurprise is the surprise of the least likely id, as in TreeRL (arXiv
// 2506.11902).
type MaxSurprise struct{}

// SumSurprise is −log p of the whole edge. Another sample from the same
// checkpoint differs from an edge of score s with the probability 1 − exp(−s).
type SumSurprise struct{}

// FirstSurprise is the mean over the first ids of the edge. It shows how the
// policy reacts to the last observation (ARPO, arXiv 2507.19849).
type FirstSurprise struct {
	// Tokens is the number of ids. If the edge has fewer, all count. Default (0)
	// 20.
	Tokens int
}

// WindowSurprise is the highest mean over consecutive ids. It finds where the
// policy was unsure for a while and not at one id (ARES, arXiv 2510.08457).
type WindowSurprise struct {
	// Tokens of a window. If the edge has fewer, it is one window. Default (0)
	// 3.
	Tokens int
}

func (MeanSurprise) Name() string   { return "mean" }
func (MaxSurprise) Name() string    { return "max" }
func (SumSurprise) Name() string    { return "sum" }
func (FirstSurprise) Name() string  { return "first" }
func (WindowSurprise) Name() string { return "window" }

func (MeanSurprise) Score(turns iter.Seq[*rollout.Turn]) (float64, bool) {
	return scored(turns, mean)
}

func (MaxSurprise) Score(turns iter.Seq[*rollout.Turn]) (float64, bool) {
	return scored(turns, slices.Max[[]float64])
}

func (SumSurprise) Score(turns iter.Seq[*rollout.Turn]) (float64, bool) {
	return scored(turns, sumOf)
}

func (f FirstSurprise) Score(turns iter.Seq[*rollout.Turn]) (float64, bool) {
	return scored(turns, func(h []float64) float64 { return mean(h[:min(len(h), orDefault(f.Tokens, 20))]) })
}

func (w WindowSurprise) Score(turns iter.Seq[*rollout.Turn]) (float64, bool) {
	return scored(turns, func(h []float64) float64 { return slices.Max(windows(h, orDefault(w.Tokens, 3))) })
}

// UncertaintyOf returns the scorer with a name from a job file: sum, mean, max,
// first or window. tokens is for the last two; 0 is their default.
func UncertaintyOf(name string, tokens int) (Uncertainty, error) {
	var u Uncertainty
	switch name {
	case "mean":
		u = MeanSurprise{}
	case "max":
		u = MaxSurprise{}
	case "sum":
		u = SumSurprise{}
	case "first":
		u = FirstSurprise{tokens}
	case "window":
		u = WindowSurprise{tokens}
	default:
		return nil, fmt.Errorf("score is %q, must be sum, mean, max, first or window", name)
	}
	if tokens < 0 {
		return nil, fmt.Errorf("score_tokens is %d, must be at least 0", tokens)
	}
	if tokens > 0 && (name == "mean" || name == "max" || name == "sum") {
		return nil, fmt.Errorf("score %s uses all tokens, so score_tokens must not be set, but is %d", name, tokens)
	}
	return u, nil
}

func scored(turns iter.Seq[*rollout.Turn], f func([]float64) float64) (float64, bool) {
	h, ok := Surprise(turns)
	if !ok {
		return 0, false
	}
	return f(h), true
}

func mean(x []float64) float64 { return sumOf(x) / float64(len(x)) }

func sumOf(x []float64) float64 {
	sum := 0.0
	for _, v := range x {
		sum += v
	}
	return sum
}

// windows returns the means of all windows of w consecutive numbers, or the
// mean of all numbers if there are fewer.
func windows(x []float64, w int) []float64 {
	w = min(w, len(x))
	out := make([]float64, len(x)-w+1)
	for i := range out {
		out[i] = mean(x[i : i+w])
	}
	return out
}

func orDefault(v, otherwise int) int {
	if v == 0 {
		return otherwise
	}
	return v
}
