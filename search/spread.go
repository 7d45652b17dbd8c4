package search

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"

	"focus/internal/config/defaults"
)

// Spread lets the number of a task's rollouts depend on whether their returns differ. The zero value
// changes nothing.
type Spread struct {
	// Pilot is the number of rollouts that are run first, at least 2. The rest of the group or tree
	// is run only if their rewards differ. Default 0: no pilot.
	Pilot int `yaml:"pilot,omitempty"`
	// UntilSpread gives a hard task more independent rollouts, up to this number in all. While all have the same reward
	// and do not solve the task, it gets as many more as it began with. Default 0: it gets no more.
	UntilSpread int `yaml:"until_spread,omitempty"`
	// SolvedAbove is the reward above which a task is solved. The summary counts such tasks, `until_spread`
	// stops at them, and `rewind` and `credit: mistake` take other rollouts for failed ones. Default 0.5.
	SolvedAbove *float64 `yaml:"solved_above,omitempty" default:"0.5"`
}

var defaultSolvedAbove = *defaults.Fill(Spread{}).SolvedAbove

// These are the names of the passes that [Spread] adds to a strategy.
const (
	pilotName = "pilot"
	untilName = "until-spread"
)

// On returns a strategy with the pilot, the further rollouts and the threshold of the Spread. The strategy must begin
// with [Roots]. Rollout i from the root keeps the seed that it has without the Spread.
func (c Spread) On(s Strategy) (Strategy, error) {
	if c.SolvedAbove != nil {
		if math.IsNaN(*c.SolvedAbove) {
			return s, errors.New("solved_above must be a number")
		}
		var err error
		s, err = s.withSolvedAbove(*c.SolvedAbove)
		if err != nil {
			return s, err
		}
	}
	if c.Pilot == 0 && c.UntilSpread == 0 || len(s.Passes) == 0 {
		return s, nil
	}
	roots, ok := s.Passes[0].Allocator.(Roots)
	if !ok || roots.Count < 2 {
		return s, fmt.Errorf("pilot and until_spread need a strategy that begins with 2 or more independent rollouts, such as group or treerl; this %s does not", s.Name)
	}
	if err := c.check(roots.Count); err != nil {
		return s, err
	}
	// The number of rollouts depends on their returns, so the strategy's fixed number becomes only its usual number.
	s.UsualRollouts = cmp.Or(s.Rollouts, s.UsualRollouts)
	s.Rollouts = 0
	s.Passes = slices.Concat(c.rootPasses(s.Passes[0], roots), c.laterPasses(s.Passes[1:]))
	return s, nil
}

// SolvedAbove returns the reward above which a task counts as solved: [Spread].SolvedAbove, or its default.
func (s Strategy) SolvedAbove() float64 { return *cmp.Or(s.solvedAbove, &defaultSolvedAbove) }

// withSolvedAbove returns the strategy with another reward above which a task counts as solved. Its pass that rewinds
// gets that threshold too.
func (s Strategy) withSolvedAbove(threshold float64) (Strategy, error) {
	s.solvedAbove = &threshold
	i := slices.IndexFunc(s.Passes, Pass.rewinds)
	if i < 0 {
		return s, nil
	}
	if s.Passes[i].Allocator.Traits().rewind.solvedAbove == threshold {
		return s, nil
	}
	r, isBare := s.Passes[i].Allocator.(rewinder)
	if !isBare {
		return s, fmt.Errorf("solved_above cannot change the rewind inside %T: call Spread.On before you wrap its allocator", s.Passes[i].Allocator)
	}
	s.Passes = slices.Clone(s.Passes)
	s.Passes[i].Allocator = rewinder{r.Rewind, threshold}
	return s, nil
}

// rootPasses returns the passes that replace a strategy's first pass, which plays the independent rollouts.
//
// Take a group of 8 with pilot 2 and until_spread 12. It plays 2 rollouts, and then 2 more at a time, up to 12, while
// all fail alike. If the returns differ in the end, the group is filled up to 8.
func (c Spread) rootPasses(first Pass, roots Roots) []Pass {
	step := Roots{Count: cmp.Or(c.Pilot, roots.Count), Keep: roots.Keep}
	allocators := []Allocator{step}
	if c.Pilot > 0 {
		allocators[0] = pilot{step}
	}
	if c.UntilSpread > 0 {
		solvedAbove := *cmp.Or(c.SolvedAbove, new(defaultSolvedAbove))
		allocators = append(allocators, untilSpread{step, c.UntilSpread, solvedAbove})
	}
	if c.Pilot > 0 {
		allocators = append(allocators, unlessZeroSpread{remainingRoots{roots}})
	}
	passes := make([]Pass, len(allocators))
	for i, a := range allocators {
		passes[i] = first
		passes[i].Allocator = a
	}
	return passes
}

// laterPasses returns the passes of a strategy after its first. If there is a pilot, they are played only if the
// pilot's returns differ.
func (c Spread) laterPasses(later []Pass) []Pass {
	later = slices.Clone(later)
	for i, p := range later {
		// A rewind is played even after a pilot with equal returns, because it exists for the case that
		// every rollout has failed.
		if c.Pilot > 0 && !p.rewinds() {
			later[i].Allocator = unlessZeroSpread{p.Allocator}
		}
	}
	return later
}

func (c Spread) check(roots int) error {
	var errs []error
	if c.Pilot != 0 && (c.Pilot < 2 || c.Pilot > roots) {
		errs = append(errs, fmt.Errorf("pilot is %d, must be from 2 to the %d independent rollouts of a task", c.Pilot, roots))
	}
	first := cmp.Or(c.Pilot, roots)
	if c.UntilSpread != 0 && (c.UntilSpread <= first || c.UntilSpread > maxGroup) {
		errs = append(errs, fmt.Errorf("until_spread is %d, must be more than the %d rollouts that a task begins with, and at most %d", c.UntilSpread, first, maxGroup))
	}
	return errors.Join(errs...)
}

// SpreadResult says what [Spread] did with a task.
type SpreadResult struct {
	// Stopped says that the task got only its pilot, because the pilot's returns were all equal.
	Stopped bool
	// Extended says that the task got more rollouts because its returns were all equal. Found says that
	// they differ after that.
	Extended, Found bool
}

// SpreadOf returns what [Spread] did with a finished tree.
func SpreadOf(t *Tree) SpreadResult {
	onlyPilot, extended := true, false
	for n := range t.Leaves() {
		// A pilot counts as stopped even if a rewind has added branches to it.
		onlyPilot = onlyPilot && (n.Expansion.Allocator == pilotName || n.Expansion.Apart)
		extended = extended || n.Expansion.Allocator == untilName
	}
	if !onlyPilot && !extended {
		return SpreadResult{}
	}
	_, same := commonReturn(t)
	return SpreadResult{Stopped: onlyPilot && same, Extended: extended, Found: extended && !same}
}
