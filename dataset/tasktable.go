package dataset

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"focus/internal/text/figures"
	"focus/rollout"
)

// TaskLine has the numbers of one group of a task; see also [Pooled].
type TaskLine struct {
	Task rollout.TaskID `json:"task_id"`
	Tree rollout.TreeID `json:"tree_id"`
	// Source and Draw are those of [TaskInfo].
	Source string `json:"source,omitempty"`
	Draw   int    `json:"draw,omitempty"`
	// Content is that of [TreeEntry].
	Content [5]uint32 `json:"-"`
	// Rollouts counts all but value probes. Scored counts those with a reward, and Positive those
	// with a reward above 0.
	Rollouts int `json:"rollouts"`
	Scored   int `json:"scored"`
	Positive int `json:"positive"`
	// PositiveForStopped is the number of stopped paths for which those of Positive stand. HasLots says that the search
	// has drawn lots.
	PositiveForStopped float64 `json:"positive_for_stopped,omitempty"`
	HasLots            bool    `json:"has_lots,omitempty"`
	// Mean is the mean reward, or null if there is no reward.
	Mean       *float64 `json:"mean_reward"`
	ZeroSpread bool     `json:"zero_spread"`
	// MeanTurns and SampledTokens are like those of [Summary].
	MeanTurns     float64 `json:"mean_turns"`
	SampledTokens int     `json:"sampled_tokens"`
	// Members are the rollouts, as indexes of the part.
	Part    *Part `json:"-"`
	Members []int `json:"-"`
}

// Tasks returns the tasks that have a rollout which q selects, with all their rollouts. The order is
// that of the files.
func Tasks(parts []*Part, q Query) []TaskLine {
	var out []TaskLine
	for _, p := range parts {
		lines := make([]TaskLine, len(p.Trees))
		selected := make([]bool, len(p.Trees))
		for i := range p.Rollouts {
			e := &p.Rollouts[i]
			selected[e.Tree] = selected[e.Tree] || q.Match(p, e)
			if e.Probe {
				continue
			}
			l := &lines[e.Tree]
			l.Members = append(l.Members, i)
			l.MeanTurns += float64(e.Turns)
			if !e.measures() {
				continue
			}
			l.Scored++
			if l.Mean == nil {
				l.Mean = new(float64)
			}
			*l.Mean += e.Reward + e.ForStopped
			l.HasLots = l.HasLots || e.HasLot()
			l.countIfAbove(e, 0)
		}
		for i := range lines {
			if l := &lines[i]; selected[i] {
				t := p.Trees[i]
				l.Part, l.Task, l.Tree, l.ZeroSpread, l.SampledTokens = p, t.Task, t.ID, t.ZeroSpread, t.Tokens
				l.Source, l.Draw, l.Rollouts = t.Source, t.Draw, len(l.Members)
				l.Content = t.Content
				l.MeanTurns /= float64(max(1, l.Rollouts))
				if l.Mean != nil {
					*l.Mean /= float64(l.Scored)
				}
				out = append(out, *l)
			}
		}
	}
	return out
}

// Above returns a line of [Tasks] in which Positive, and so pass@k, counts the rewards above a
// threshold instead of those above 0.
func (l TaskLine) Above(threshold float64) TaskLine {
	l.Positive, l.PositiveForStopped = 0, 0
	for _, i := range l.Members {
		l.countIfAbove(&l.Part.Rollouts[i], threshold)
	}
	return l
}

func (l *TaskLine) countIfAbove(e *Entry, threshold float64) {
	if e.measures() && e.IsAbove(threshold) {
		l.Positive++
		l.PositiveForStopped += e.StandsFor
	}
}

// PassAt estimates the probability that at least one of k rollouts of the task has a reward above 0,
// as in the Codex paper (arXiv:2107.03374): 1 - C(n-c, k)/C(n, k), with c of n scored rollouts above
// 0. It returns false if there are fewer than k. With lots, only pass@1 has an estimate, which can exceed 1.
func (l TaskLine) PassAt(k int) (float64, bool) {
	if k < 1 || l.Scored < k {
		return 0, false
	}
	if l.HasLots {
		return (float64(l.Positive) + l.PositiveForStopped) / float64(l.Scored), k == 1
	}
	fail := 1.0
	for i := range k {
		fail *= float64(max(0, l.Scored-l.Positive-i)) / float64(l.Scored-i)
	}
	return 1 - fail, true
}

// WriteTasks prints the tasks as a table, those with the lowest mean reward first, with pass@k for
// each power of two. The last line has the means. limit is the most tasks; 0 is no limit.
func WriteTasks(w io.Writer, tasks []TaskLine, limit int) error {
	tasks = Pooled(tasks)
	slices.SortStableFunc(tasks, func(a, b TaskLine) int {
		// The order of the files depends on which task ended first, so the names decide between equal rewards.
		return cmp.Or(cmp.Compare(worth(a), worth(b)), cmp.Compare(a.Source, b.Source), cmp.Compare(a.Task, b.Task))
	})
	width, most := len("mean of all"), 0
	sources := map[string][]TaskLine{}
	for _, t := range tasks {
		if t.Source != "" {
			name := "mean of " + oneLine(t.Source)
			sources[name], width = append(sources[name], t), max(width, len([]rune(name)))
		}
		width, most = max(width, min(40, len([]rune(taskName(t.Source, t.Task))))), max(most, t.Scored)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%-*s %9s %8s %7s %8s", width, "task", "rollouts", "reward", "turns", "tokens")
	for k := 1; k <= most; k *= 2 {
		fmt.Fprintf(&b, " %7s", fmt.Sprintf("pass@%d", k))
	}
	b.WriteString("\n")
	shown := tasks
	if limit > 0 && len(tasks) > limit {
		shown = tasks[:limit]
	}
	for _, t := range shown {
		mean := "none"
		if t.Mean != nil {
			mean = figures.Mean(*t.Mean)
		}
		fmt.Fprintf(&b, "%-*.40s %9d %8s %7.2f %8d%s\n", width, taskName(t.Source, t.Task), t.Rollouts, mean, t.MeanTurns, t.SampledTokens, passes([]TaskLine{t}, most))
	}
	if len(shown) < len(tasks) {
		fmt.Fprintf(&b, "… %d more tasks; --limit 0 shows all\n", len(tasks)-len(shown))
	}
	means := func(name string, of []TaskLine) {
		fmt.Fprintf(&b, "%-*s %9s %8s %7s %8s%s\n", width, name, "", "", "", "", passes(of, most))
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		means(name, sources[name])
	}
	means("mean of all", tasks)
	if n := countReusedIDs(tasks); n > 0 {
		fmt.Fprintf(&b, "Counted apart, for the same id and another row, ground truth or seed: %s.\n", counted(n, "task"))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// countReusedIDs counts the tasks that have the source and the id of an earlier one.
func countReusedIDs(tasks []TaskLine) (n int) {
	seen := map[sourceAndID]bool{}
	for _, t := range tasks {
		name := sourceAndID{t.Source, t.Task}
		n += oneIf(seen[name] && t.Task != "")
		seen[name] = true
	}
	return n
}

// worth orders tasks by their mean reward. Tasks without a reward come first.
func worth(t TaskLine) float64 {
	if t.Mean == nil {
		return -1e300
	}
	return *t.Mean
}

// passes returns the columns with the mean pass@k of the tasks that have one.
func passes(tasks []TaskLine, most int) string {
	var b strings.Builder
	for k := 1; k <= most; k *= 2 {
		sum, n := 0.0, 0
		for _, t := range tasks {
			if p, ok := t.PassAt(k); ok {
				sum, n = sum+p, n+1
			}
		}
		// The tasks without a lot are no fair sample, because a search draws lots where it has doubts.
		if n == 0 || k > 1 && slices.ContainsFunc(tasks, func(t TaskLine) bool { return t.HasLots }) {
			fmt.Fprintf(&b, " %7s", "-")
			continue
		}
		fmt.Fprintf(&b, " %7.3f", min(1, sum/float64(n)))
	}
	return b.String()
}
