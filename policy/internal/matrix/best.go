package main

import (
	_ "embed"
	"fmt"
	"math"
	"strings"
)

// seeds is the number of simulations, each with its own seed, that are averaged for one figure.
const seeds = 3

// storedSeed is the first seed of the figures in loop.tsv.
const storedSeed = 1

// mean simulates a cell of the matrix once with each seed, and returns the mean result.
func mean(c cell, newClient func(*world) client) (m result) {
	for seed := range uint64(seeds) {
		r := play(c, c.seed+seed, newClient)
		m.seconds += r.seconds / seeds
		m.ratio += r.ratio / seeds
		m.idle += r.idle / seeds
		m.computed += r.computed / seeds
	}
	return m
}

// baseline is how the plain loop, with which focus is compared, performs in a setting.
type baseline struct {
	// limit is the loop's best number of rollouts at once. best is its time with that limit, divided by the least time
	// that the GPUs need.
	limit int
	best  float64
	// unlimited is the loop's time without a limit on rollouts, divided by the least time that the GPUs need.
	unlimited float64
}

func withLimit(n int) func(*world) client { return func(w *world) client { return newLoop(w, n) } }

// loopRatio returns the time of the plain loop with a limit on rollouts, divided by the least time that the GPUs need.
func (s setting) loopRatio(limit int) float64 {
	return mean(cell{setting: s, epoch: 1}, withLimit(limit)).ratio
}

// rollouts returns the most rollouts that can run at once in the simulated job.
func (s setting) rollouts() int {
	sh := shapes()[s.job]
	if sh.async {
		return group * s.batchSize() * (s.staleness + 1)
	}
	return group * s.taskCount(sh)
}

// search finds the plain loop's best limit on rollouts at once, to within a factor of 1.19.
func (s setting) search() baseline {
	all := s.rollouts()
	// First halve the limit step by step, with one seed, to find the region of the best time. There can be two minima.
	around, lowest := all, math.Inf(1)
	for limit := all; limit >= 2*s.gpus; limit /= 2 {
		ratio := play(cell{setting: s, epoch: 1}, s.seed, withLimit(limit)).ratio
		if ratio > 2*lowest {
			break // the limit is so low that the GPUs are idle
		}
		if ratio < lowest {
			around, lowest = limit, ratio
		}
	}
	b := baseline{limit: all, unlimited: s.loopRatio(all)}
	b.best = b.unlimited
	try := func(factor float64) {
		limit := int(math.Round(factor * float64(around)))
		if limit >= all {
			return
		}
		if ratio := s.loopRatio(limit); ratio < b.best {
			b.limit, b.best = limit, ratio
		}
	}
	try(1)
	for _, step := range []float64{math.Sqrt2, math.Sqrt(math.Sqrt2)} {
		try(step)
		try(1 / step)
		around = b.limit
	}
	return b
}

//go:embed loop.tsv
var loopTable string

// line returns the line of loop.tsv for a setting.
func (b baseline) line(s setting) string {
	return fmt.Sprintf("%s\t%d\t%.4f\t%.4f\n", s.name(), b.limit, b.best, b.unlimited)
}

// stored returns the baseline from loop.tsv, and whether it is there.
func (s setting) stored() (b baseline, found bool) {
	for line := range strings.Lines(loopTable) {
		if figures, ok := strings.CutPrefix(line, s.name()+"\t"); ok {
			_, err := fmt.Sscan(figures, &b.limit, &b.best, &b.unlimited)
			return b, err == nil && s.seed == storedSeed
		}
	}
	return b, false
}
