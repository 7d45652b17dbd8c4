package view

import (
	"cmp"
	"encoding/json"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/batch/rundir"
)

// comparePage shows two runs, or two evaluations, side by side.
type comparePage struct {
	page
	A, B compared
	// Steps has the evaluations that can take the place of A or B. It is empty unless both are of one training.
	Steps    []heldOutPoint
	Config   []difference
	Shared   int
	OnlyA    int
	OnlyB    int
	Mean     float64
	Interval *[2]float64
	// Unequal counts the tasks that have the same id on both sides, and another content. FirstUnequal is one of them.
	Unequal      int
	FirstUnequal *taskPair
	// Flips are the tasks with another mean reward, and Same the others. More and MoreSame count those left out.
	Flips, Same    []taskPair
	More, MoreSame int
}

// compared is one side of a comparison.
type compared struct {
	target
	Summary dataset.Summary
}

func comparedOf(t target) compared { return compared{t, t.facts().sum} }

// Missing counts the scored rollouts of an evaluation that the files do not have.
func (c compared) Missing() int {
	if c.Evaluation == nil {
		return 0
	}
	return max(0, c.Evaluation.Scored-c.Summary.Scored)
}

// Table returns the address of the side's table of tasks, from the list of runs.
func (c compared) Table() string { return c.R + "/" }

// RolloutsOf returns the address of the side's rollouts of a task, from the list of runs.
func (c compared) RolloutsOf(t dataset.TaskLine) string {
	return tableAddress(c.R, taskQuery(t.Source, string(t.Task)), showRollouts)
}

// tableAddress returns the address of a table of a run, from the list of runs. query and show can be empty.
func tableAddress(name, query, show string) string {
	v := url.Values{"q": {query}, "show": {show}}
	maps.DeleteFunc(v, func(_ string, values []string) bool { return values[0] == "" })
	return strings.TrimSuffix(name+"/?"+v.Encode(), "?")
}

// difference is a key of the job that differs.
type difference struct{ Key, A, B string }

// taskQuery finds the rollouts of a task.
func taskQuery(source, task string) string {
	if source == "" {
		return "task:" + dataset.Quoted(task)
	}
	return "source:" + dataset.Quoted(source) + " task:" + dataset.Quoted(task)
}

func (s *Server) compare(w http.ResponseWriter, r *http.Request, rest string) {
	nameA, nameB, _ := strings.Cut(rest, "/")
	a, err := s.open(nameA)
	if err != nil {
		s.refuse(w, r, http.StatusNotFound, err)
		return
	}
	b, err := s.open(nameB)
	if err != nil {
		s.refuse(w, r, http.StatusNotFound, err)
		return
	}
	p := comparePage{
		Root: "../../", Title: "Compare", Several: true, Refresh: a.Loading() || b.Loading(),
		A: comparedOf(a), B: comparedOf(b),
	}
	p.Config = differences(a.Config, b.Config)
	p.Steps = otherSteps(a, b)
	p.pair(scoredTasks(a), scoredTasks(b))
	if !r.URL.Query().Has("all") {
		p.shorten()
	}
	s.render(w, "compare", p)
}

// otherSteps returns the stored evaluations on the tasks of a, if a and b are evaluations of one training.
func otherSteps(a, b target) []heldOutPoint {
	if a.Evaluation == nil || b.Evaluation == nil || a.Evaluation.Training != b.Evaluation.Training {
		return nil
	}
	all := evaluationsOf(a.training, a.Evaluation.Training)
	sets, _ := heldOutOf(slices.DeleteFunc(all, func(e evaluation) bool { return e.Set != a.Evaluation.Set }))
	if len(sets) == 0 {
		return nil
	}
	return sets[0].Stored()
}

// pair compares the tasks that have the same name and the same content on both sides.
func (p *comparePage) pair(a, b map[taskKey][]scoredTask) {
	var diffs []float64
	for _, key := range slices.SortedFunc(maps.Keys(a), compareTaskKeys) {
		pairs, onlyA, onlyB := pairEqual(a[key], b[key], ruleBetween(p.A.target, p.B.target))
		unequal := min(len(onlyA), len(onlyB))
		if unequal > 0 && p.FirstUnequal == nil {
			p.FirstUnequal = &taskPair{A: onlyA[0], B: onlyB[0]}
		}
		p.Unequal += unequal
		p.OnlyA += len(onlyA) - unequal
		for _, pair := range pairs {
			pair.Label = p.A.Label(pair.A.typical.tree())
			diffs = append(diffs, pair.Diff())
			if pair.Diff() == 0 {
				p.Same = append(p.Same, pair)
			} else {
				p.Flips = append(p.Flips, pair)
			}
		}
	}
	p.Shared = len(diffs)
	for _, tasks := range b {
		p.OnlyB += len(tasks)
	}
	p.OnlyB -= p.Shared + p.Unequal
	slices.SortStableFunc(p.Flips, func(x, y taskPair) int { return cmp.Compare(x.Diff(), y.Diff()) })
	if len(diffs) == 0 {
		return
	}
	p.Mean, p.Interval = interval(diffs)
}

// maxFlips is the most tasks of a table, unless the reader asks for all.
const maxFlips = 100

// shorten keeps the largest changes in both directions, and the first tasks without a change.
func (p *comparePage) shorten() {
	if len(p.Flips) > maxFlips {
		p.More = len(p.Flips) - maxFlips
		p.Flips = slices.Delete(p.Flips, maxFlips/2, len(p.Flips)-maxFlips/2)
	}
	if len(p.Same) > maxFlips {
		p.MoreSame = len(p.Same) - maxFlips
		p.Same = p.Same[:maxFlips]
	}
}

// taskTable is a table of the page.
type taskTable struct {
	A, B  compared
	Pairs []taskPair
}

// TableOf returns the table with these tasks.
func (p comparePage) TableOf(pairs []taskPair) taskTable { return taskTable{p.A, p.B, pairs} }

// interval returns the mean and its 95 % confidence interval, with Student's t. The interval is nil for a
// single number.
func interval(x []float64) (mean float64, _ *[2]float64) {
	n := float64(len(x))
	largest := 0.0
	for _, v := range x {
		mean += v / n
		largest = max(largest, math.Abs(v))
	}
	mean = withoutNoise(mean, largest)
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
// the expansion of Cornish and Fisher; for up to four degrees of freedom, which that does not fit, from the
// exact values.
func quantile(freedom int) float64 {
	const z = 1.959964
	switch freedom {
	case 1:
		return 12.7062
	case 2:
		return 4.30265
	case 3:
		return 3.18245
	case 4:
		return 2.77645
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
