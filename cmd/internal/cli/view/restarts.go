package view

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
)

// start is a start of a training: a new run, or a state that a job has loaded within its run.
type start struct {
	// Run is the name of its folder, and Parent that of the run whose weights it began with, if that is another one.
	Run, Parent string
	// First is the number of its first step, or 0 if that is not known.
	First int
	// Kept and Undone are its steps.
	Kept, Undone stepRange
	// IsGuess is that of [member].
	IsGuess bool
}

// stepRange is empty if Last is 0.
type stepRange struct{ First, Last int }

func (r stepRange) with(step int) stepRange {
	if r.Last == 0 {
		return stepRange{step, step}
	}
	return stepRange{min(r.First, step), max(r.Last, step)}
}

func (r stepRange) String() string {
	if r.First == r.Last {
		return count(r.First)
	}
	return count(r.First) + " to " + count(r.Last)
}

// Query finds the rollouts of the steps.
func (r stepRange) Query() string { return fmt.Sprintf("step:>=%d step:<=%d", r.First, r.Last) }

// starts returns a start for each life of the run.
func (m member) starts(steps, undone []rundir.Step) []start {
	lives := map[int]start{}
	for i, s := range slices.Concat(steps, undone) {
		life, known := lives[s.Life]
		if !known || s.Number < life.First {
			life.First = s.Number
		}
		if i < len(steps) {
			life.Kept = life.Kept.with(s.Number)
		} else {
			life.Undone = life.Undone.with(s.Number)
		}
		lives[s.Life] = life
	}
	if len(lives) == 0 {
		lives[0] = start{}
	}
	var all []start
	for _, number := range slices.Sorted(maps.Keys(lives)) {
		life := lives[number]
		life.Run = m.name()
		all = append(all, life)
	}
	if m.parent != nil && !m.isUnplaced {
		all[0].Parent = filepath.Base(m.parent.dir)
		all[0].First, all[0].IsGuess = m.from+1, m.isGuess
	}
	return all
}

// Restarts counts how often the training has started again.
func (s *snapshot) Restarts() int { return max(0, len(s.Starts)-1) }

// LastStep returns the number of the newest step, or 0.
func (s *snapshot) LastStep() int {
	if n := len(s.Training.Steps); n > 0 {
		return s.Training.Steps[n-1].Number
	}
	return 0
}

// NewestRun returns the name of the last run of a training that has several. Otherwise it is empty.
func (s *snapshot) NewestRun() string {
	if n := len(s.Starts); n > 0 && s.Starts[0].Run != s.Starts[n-1].Run {
		return s.Starts[n-1].Run
	}
	return ""
}

// UndoneGroups counts the stored groups that the figures leave out.
func (s *snapshot) UndoneGroups() (n int) {
	for _, p := range s.counted().Parts {
		for _, hidden := range p.hidden {
			if hidden {
				n++
			}
		}
	}
	return n
}

// restartMark is a restart on a curve.
type restartMark struct {
	X     float64
	Title string
}

// markRestarts marks on a curve by step where the steps of each later start begin.
func (c *curve) markRestarts(starts []start) {
	for i, s := range starts {
		at := float64(s.First) - 0.5
		if i > 0 && s.Kept.Last > 0 && at > c.firstStep && at < c.lastStep {
			title := fmt.Sprintf("restart: %s goes on with step %d", s.Run, s.First)
			c.Restarts = append(c.Restarts, restartMark{chartWidth * (at - c.firstStep) / (c.lastStep - c.firstStep), title})
		}
	}
}

// showRestarts marks the restarts, and takes from the page what comes from metrics.jsonl and so counts undone steps.
func (p *runPage) showRestarts() {
	if p.Run.Restarts() == 0 {
		return
	}
	for _, list := range [][]curve{p.ByStep, p.MetricCurves} {
		for i := range list {
			list[i].markRestarts(p.Run.Starts)
		}
	}
	for _, h := range p.HeldOut {
		if h.Curve != nil {
			h.Curve.markRestarts(p.Run.Starts)
		}
	}
	p.Live = false
	p.Curves = slices.DeleteFunc(p.Curves, func(c curve) bool { return c.Name == rewardOverTime })
}

// stepMean is the mean of a metric over the batches that have it.
type stepMean struct {
	Name    string
	Value   float64
	Batches int
}

// StepMeans stands in for [runPage.Means] in a training that has restarted. A batch counts by its rollouts.
func (p *runPage) StepMeans() (out []stepMean) {
	if p.Run.Restarts() == 0 {
		return nil
	}
	means, batches := map[string]average{}, map[string]int{}
	for _, s := range p.Run.Training.Steps {
		for name, value := range s.Metrics {
			_, isReward := p.Run.Last.Rewards[strings.TrimPrefix(name, "rewards/")]
			// The page has the value of a single reward already.
			if !tally.IsMetric(name) || isReward && len(p.Run.Last.Rewards) == 1 {
				continue
			}
			mean := means[name]
			mean.add(value, max(1, s.Metrics["rollouts"]))
			means[name] = mean
			batches[name]++
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(means), tally.CompareMetrics) {
		out = append(out, stepMean{name, means[name].value, batches[name]})
	}
	return out
}
