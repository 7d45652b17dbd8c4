package dataset

import (
	"cmp"
	"fmt"
	"slices"

	"focus/internal/task/taskcontent"
	"focus/internal/text/figures"
	"focus/rollout"
)

// SourceLine has the numbers of one source of a mixture. They are counted as in [Summary].
type SourceLine struct {
	Name       string  `json:"name"`
	Groups     int     `json:"groups"`
	NoSpread   int     `json:"groups_without_spread"`
	Rollouts   int     `json:"rollouts"`
	Failed     int     `json:"failed"`
	Truncated  int     `json:"truncated"`
	Scored     int     `json:"scored"`
	Positive   int     `json:"positive"`
	MeanReward float64 `json:"mean_reward"`
	Successes  int     `json:"successes"`

	// forStopped is what the successes add to their count for the paths that lots have stopped.
	forStopped float64
}

// sourceLines has the statistics of each source of a mixture, by its name.
type sourceLines map[string]*SourceLine

func (lines sourceLines) add(p *Part) {
	for _, t := range p.Trees {
		if t.Source == "" {
			continue
		}
		l := cmp.Or(lines[t.Source], &SourceLine{Name: t.Source})
		l.Groups++
		l.NoSpread += oneIf(t.ZeroSpread)
		lines[t.Source] = l
	}
	for i := range p.Rollouts {
		e := &p.Rollouts[i]
		if l := lines[p.Trees[e.Tree].Source]; l != nil && !e.Probe {
			l.add(e)
		}
	}
}

// sorted returns the lines in the order of their names, or nil if the run is no mixture.
func (lines sourceLines) sorted() []SourceLine {
	var out []SourceLine
	for _, l := range lines {
		line := *l
		line.MeanReward /= float64(max(1, l.Scored))
		line.Successes = figures.Successes(l.Successes, l.forStopped, l.Scored)
		out = append(out, line)
	}
	slices.SortFunc(out, func(a, b SourceLine) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// add counts a rollout. MeanReward holds the sum until all are counted.
func (l *SourceLine) add(e *Entry) {
	l.Rollouts++
	l.Failed += oneIf(e.Stop == rollout.StopFailed)
	l.Truncated += oneIf(e.Truncated)
	if e.measures() {
		l.Scored++
		l.Positive += oneIf(e.Positive())
		l.Successes += oneIf(e.Success())
		l.forStopped += e.successesForStopped()
		l.MeanReward += e.Reward + e.ForStopped
	}
}

func oneIf(is bool) int {
	if is {
		return 1
	}
	return 0
}

func (l SourceLine) text() string {
	reward := "no reward"
	if l.Scored > 0 {
		reward = "mean reward " + figures.Mean(l.MeanReward)
	}
	return fmt.Sprintf("%s: %s in %s, %s; %d truncated, %d failed", oneLine(l.Name), counted(l.Rollouts, "rollout"), counted(l.Groups, "group"), reward, l.Truncated, l.Failed)
}

// taskName names a task for a person. It includes the source, because two sources can have tasks with the same id.
func taskName(source string, id rollout.TaskID) string {
	if source == "" {
		return oneLine(string(id))
	}
	return oneLine(source + "/" + string(id))
}

// Pooled adds up the groups of each task that was played several times, for example in several epochs. Groups with the
// same id and another row, ground truth or seed stay apart.
// Tree, Draw, Part and Members come from the task's first group.
func Pooled(groups []TaskLine) []TaskLine {
	var tasks taskcontent.Numbering[sourceAndID]
	at := map[int]int{}
	var out []TaskLine
	for _, g := range groups {
		task, again := tasks.Of(sourceAndID{g.Source, g.Task}, g.Content)
		if again && g.Task != "" {
			out[at[task]].pool(g)
			continue
		}
		at[task] = len(out)
		out = append(out, g)
	}
	return out
}

// pool adds another group of the same task.
func (l *TaskLine) pool(g TaskLine) {
	mean := func(a float64, n int, b float64, m int) float64 {
		return (a*float64(n) + b*float64(m)) / float64(max(1, n+m))
	}
	// Each rollout has the same weight: 8 rollouts with the mean 1 and 2 with the mean 0 give 0.8.
	if g.Mean != nil {
		l.Mean = new(mean(*cmp.Or(l.Mean, g.Mean), l.Scored, *g.Mean, g.Scored))
	}
	l.MeanTurns = mean(l.MeanTurns, l.Rollouts, g.MeanTurns, g.Rollouts)
	l.Rollouts += g.Rollouts
	l.Scored += g.Scored
	l.Positive += g.Positive
	l.PositiveForStopped += g.PositiveForStopped
	l.HasLots = l.HasLots || g.HasLots
	l.SampledTokens += g.SampledTokens
	l.ZeroSpread = l.ZeroSpread && g.ZeroSpread
}
