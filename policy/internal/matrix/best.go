package main

import (
	_ "embed"
	"fmt"
	"math"
	"strings"
)

// seeds is the number of plays of which a figure is the mean.
const seeds = 3

// storedSeed is the first seed of the figures in loop.tsv.
const storedSeed = 1

// mean plays a cell with each seed.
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

// baseline is the plain loop in a setting.
type baseline struct {
	// limit is the best number of rollouts at once, and best the time with it over the least work.
	limit int
	best  float64
	// unlimited is the same ratio without a limit.
	unlimited float64
}

func withLimit(n int) func(*world) client { return func(w *world) client { return newLoop(w, n) } }

// loopRatio returns the time of the loop with a limit, over the least work.
func (s setting) loopRatio(limit int) float64 {
	return mean(cell{setting: s, epoch: 1}, withLimit(limit)).ratio
}

// rollouts returns the most rollouts that can play at once.
func (s setting) rollouts() int {
	sh := shapes()[s.job]
	if sh.async {
		return group * s.batchSize() * (s.staleness + 1)
	}
	return group * s.taskCount(sh)
}

// search finds the best limit to within a factor of 1.19.
func (s setting) search() baseline {
	all := s.rollouts()
	// One seed and steps of a factor of 2 find the valley, of which there can be two.
	around, lowest := all, math.Inf(1)
	for limit := all; limit >= 2*s.gpus; limit /= 2 {
		ratio := play(cell{setting: s, epoch: 1}, s.seed, withLimit(limit)).ratio
		if ratio > 2*lowest {
			break // the GPUs are idle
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
