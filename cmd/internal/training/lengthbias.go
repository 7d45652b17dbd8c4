package training

import (
	"fmt"
	"math"
)

// The warning of [lengthBias] needs all of these.
const (
	// minBiasGroups is the least number of trained groups, and of dropped groups.
	minBiasGroups = 8
	// minBiasShortfall is the share by which the trained rollouts are shorter than all rollouts.
	minBiasShortfall = 0.05
	// minBiasErrors is the number of standard errors by which the dropped groups are longer than the trained groups.
	// It is high, because the test is repeated after each step.
	minBiasErrors = 4
)

// lengthBias compares the groups that a trainer has trained with those that it has dropped as stale.
type lengthBias struct{ trained, dropped lengthSums }

// lengthSums adds up the lengths of some groups.
type lengthSums struct {
	groups, rollouts, tokens float64
	// logs and squares add up the logarithm of each group's mean length, and its square. Lengths have a long tail, so
	// a test of the lengths themselves would depend on a few groups.
	logs, squares float64
}

func (b *lengthBias) add(trained, dropped []*group) {
	for _, g := range trained {
		b.trained.add(g.result.lengths)
	}
	for _, g := range dropped {
		b.dropped.add(g.result.lengths)
	}
}

func (s *lengthSums) add(lengths []int) {
	if len(lengths) == 0 {
		return
	}
	tokens := 0.0
	for _, n := range lengths {
		tokens += float64(n)
	}
	s.groups++
	s.rollouts += float64(len(lengths))
	s.tokens += tokens
	logMean := math.Log1p(tokens / float64(len(lengths)))
	s.logs += logMean
	s.squares += logMean * logMean
}

// warning returns "" unless the drops so far clearly favour short rollouts.
func (b *lengthBias) warning() string {
	trained, dropped := b.trained, b.dropped
	if min(trained.groups, dropped.groups) < minBiasGroups {
		return ""
	}
	// If the drops had nothing to do with the lengths, both kinds of groups would have the variance of all groups.
	groups := trained.groups + dropped.groups
	mean := (trained.logs + dropped.logs) / groups
	variance := max(0, (trained.squares+dropped.squares)/groups-mean*mean)
	standardError := math.Sqrt(variance/trained.groups + variance/dropped.groups)
	gap := dropped.logs/dropped.groups - trained.logs/trained.groups

	trainedLength := trained.tokens / trained.rollouts
	shortfall := 1 - trainedLength*(trained.rollouts+dropped.rollouts)/(trained.tokens+dropped.tokens)
	if gap <= minBiasErrors*standardError || shortfall < minBiasShortfall {
		return ""
	}
	return fmt.Sprintf("the trainer has dropped %.0f of %.0f groups as stale. Their rollouts have %.0f generated tokens on average, and the trained rollouts have %.0f, which is %.0f %% less than the mean of all. So the training favours short rollouts: let the trainer wait for stale groups; see `focus help drops-favour-short`",
		dropped.groups, groups, dropped.tokens/dropped.rollouts, trainedLength, 100*shortfall)
}
