package view

import (
	"cmp"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strings"

	"focus/cmd/internal/run/rundir"
	"focus/dataset"
)

// comparePage shows two runs side by side.
type comparePage struct {
	page
	A, B     listed
	Config   []difference
	Shared   int
	OnlyA    int
	OnlyB    int
	Mean     float64
	Interval *[2]float64
	Flips    []flip
	More     int
}

// difference is a key of the job that differs.
type difference struct{ Key, A, B string }

// taskKey names a task in all its groups.
type taskKey struct{ Source, Task string }

// taskQuery finds the rollouts of a task.
func taskQuery(source, task string) string {
	if source == "" {
		return "task:" + dataset.Quoted(task)
	}
	return "source:" + dataset.Quoted(source) + " task:" + dataset.Quoted(task)
}

// flip is a task with another mean reward.
type flip struct {
	taskKey
	A, B, Diff float64
}

func (s *Server) compare(w http.ResponseWriter, r *http.Request, rest string) {
	nameA, nameB, _ := strings.Cut(rest, "/")
	first, nameA, err := s.find(nameA)
	if err != nil {
		s.refuse(w, r, http.StatusNotFound, err)
		return
	}
	second, nameB, err := s.find(nameB)
	if err != nil {
		s.refuse(w, r, http.StatusNotFound, err)
		return
	}
	one, two := first.ready(), second.ready()
	p := comparePage{
		page: page{Root: "../../", Title: "Compare", Several: true, Refresh: one.Loading() || two.Loading()},
		A:    listed{snapshot: one, R: nameA, Summary: one.facts().sum},
		B:    listed{snapshot: two, R: nameB, Summary: two.facts().sum},
	}
	p.Config = differences(one.Config, two.Config)
	p.pair(means(one), means(two))
	s.render(w, "compare", p)
}

// means returns the mean reward of each task that has one.
func means(s *snapshot) map[taskKey]float64 {
	out := map[taskKey]float64{}
	for _, t := range dataset.Pooled(dataset.Tasks(s.Parts, dataset.Query{})) {
		if t.Mean != nil {
			out[taskKey{t.Source, string(t.Task)}] = *t.Mean
		}
	}
	return out
}

// maxFlips is the most tasks that are listed.
const maxFlips = 100

// pair compares the tasks that both runs have.
func (p *comparePage) pair(a, b map[taskKey]float64) {
	var diffs []float64
	for task, x := range a {
		y, ok := b[task]
		if !ok {
			p.OnlyA++
			continue
		}
		diffs = append(diffs, y-x)
		if x != y {
			p.Flips = append(p.Flips, flip{task, x, y, y - x})
		}
	}
	p.Shared, p.OnlyB = len(diffs), len(b)-len(diffs)
	slices.SortFunc(p.Flips, func(x, y flip) int {
		return cmp.Or(cmp.Compare(x.Diff, y.Diff), cmp.Compare(x.Source, y.Source), cmp.Compare(x.Task, y.Task))
	})
	if len(p.Flips) > maxFlips {
		p.More = len(p.Flips) - maxFlips
		p.Flips = append(p.Flips[:maxFlips/2:maxFlips/2], p.Flips[len(p.Flips)-maxFlips/2:]...)
	}
	if len(diffs) == 0 {
		return
	}
	p.Mean, p.Interval = interval(diffs)
}

// interval returns the mean and its 95 % confidence interval, with Student's t. The interval is nil for a
// single number.
func interval(x []float64) (mean float64, _ *[2]float64) {
	n := float64(len(x))
	for _, v := range x {
		mean += v / n
	}
	if len(x) < 2 {
		return mean, nil
	}
	sum := 0.0
	for _, v := range x {
		sum += (v - mean) * (v - mean)
	}
	half := quantile(len(x)-1) * math.Sqrt(sum/(n-1)/n)
	return mean, &[2]float64{mean - half, mean + half}
}

// quantile returns the 97.5 % quantile of Student's t. It comes from the normal quantile by the first terms of
// the expansion of Cornish and Fisher; for one and two degrees of freedom, which that does not fit, from the
// exact formulas.
func quantile(freedom int) float64 {
	const z = 1.959964
	switch freedom {
	case 1:
		return 12.7062
	case 2:
		return 4.30265
	}
	v := float64(freedom)
	z3, z5, z7 := math.Pow(z, 3), math.Pow(z, 5), math.Pow(z, 7)
	return z + (z3+z)/(4*v) + (5*z5+16*z3+3*z)/(96*v*v) + (3*z7+19*z5+17*z3-15*z)/(384*v*v*v)
}

// differences compares two jobs key by key.
func differences(a, b json.RawMessage) []difference {
	var out []difference
	for _, d := range rundir.Differences(a, b) {
		out = append(out, difference{d.Key, visible(d.A), visible(d.B)})
	}
	return out
}
