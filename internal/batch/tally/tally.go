// Package tally counts what happens in the groups of a run. It does no I/O.
package tally

import "cmp"

// Tally counts what happened in some groups. A reader takes only the part that it needs. The parts are embedded, so that
// the JSON that runs store has all counts side by side.
type Tally struct {
	Ends
	Scores
	Usage
	Parsing
	Folding
	Searches
	Gradient
	Reported
	// Failures counts failed attempts by cause.
	Failures map[string]int `json:"failures"`
	// Gateway has what the gateway has counted for agent programs.
	Gateway map[string]int `json:"gateway,omitempty"`
	// Seconds says where the time of the rollouts went. It has a group from its end on.
	Seconds Account `json:"seconds,omitzero"`
	// Sources has the same counts for each source of a mixture, without Metrics and Seconds.
	Sources map[string]*Tally `json:"sources,omitempty"`
	// First has the first example of each kind of failure, for warnings. It is not stored.
	First Examples `json:"-"`
}

// Examples describe failures of which one is enough for a warning.
type Examples struct {
	// Failure is a try that has failed, and Refusal a refused request of a program.
	Failure, Refusal string
	// Broken is a reward that broke, Zeroed one that was then scored 0, and Uncounted one of weight 0. EnvBroken is an
	// environment that broke.
	Broken, Zeroed, Uncounted, EnvBroken string
	// Start says why a solved conversation was skipped.
	Start string
	// NoBranch and NoMistake say why a rewind and the credit could not use the turn of a mistake.
	NoBranch, NoMistake string
}

func (e *Examples) add(o *Examples) {
	e.Failure = cmp.Or(e.Failure, o.Failure)
	e.Refusal = cmp.Or(e.Refusal, o.Refusal)
	e.Broken = cmp.Or(e.Broken, o.Broken)
	e.Zeroed = cmp.Or(e.Zeroed, o.Zeroed)
	e.Uncounted = cmp.Or(e.Uncounted, o.Uncounted)
	e.EnvBroken = cmp.Or(e.EnvBroken, o.EnvBroken)
	e.Start = cmp.Or(e.Start, o.Start)
	e.NoBranch = cmp.Or(e.NoBranch, o.NoBranch)
	e.NoMistake = cmp.Or(e.NoMistake, o.NoMistake)
}

// Add adds the counts of other groups. It keeps nothing of o.
func (t *Tally) Add(o *Tally) {
	t.Ends.add(&o.Ends)
	t.Scores.add(&o.Scores)
	t.Usage.add(&o.Usage)
	t.Parsing.add(&o.Parsing)
	t.Folding.add(&o.Folding)
	t.Searches.add(&o.Searches)
	t.Gradient.add(&o.Gradient)
	t.Reported.add(&o.Reported)
	t.First.add(&o.First)
	sum(&t.Failures, o.Failures)
	sum(&t.Gateway, o.Gateway)
	t.Seconds.add(o.Seconds)
	for name, of := range o.Sources {
		t.source(name).Add(of)
	}
}

// BySource returns the counts of each source. A job that is no mixture has one source without a name.
func (t *Tally) BySource() map[string]*Tally {
	if len(t.Sources) == 0 {
		return map[string]*Tally{"": t}
	}
	return t.Sources
}

func (t *Tally) source(name string) *Tally {
	if t.Sources == nil {
		t.Sources = map[string]*Tally{}
	}
	if t.Sources[name] == nil {
		t.Sources[name] = &Tally{}
	}
	return t.Sources[name]
}

func sum[K comparable](to *map[K]int, from map[K]int) {
	for k, n := range from {
		count(to, k, n)
	}
}

func count[K comparable](m *map[K]int, k K, n int) {
	if *m == nil {
		*m = map[K]int{}
	}
	(*m)[k] += n
}
