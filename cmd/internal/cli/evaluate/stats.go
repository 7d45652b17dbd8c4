package evaluate

import (
	"math"

	"focus/dataset"
)

// problem adds up the tasks that ask the same.
type problem struct {
	name          string
	solved, tries float64
}

// pooled adds up the successes and tries of the tasks of each problem. Tasks without a try are left out.
func pooled(tasks []Task, of func(Task) (solved, tries float64)) (out []problem) {
	at := map[string]int{}
	for _, t := range tasks {
		solved, tries := of(t)
		if tries == 0 {
			continue
		}
		if _, known := at[t.Problem]; !known {
			at[t.Problem] = len(out)
			out = append(out, problem{name: t.Problem})
		}
		out[at[t.Problem]].solved += solved
		out[at[t.Problem]].tries += tries
	}
	return out
}

// byProblem pools the rollouts. An unfinished task has none, so it fails as many as the others have on average.
// A beam that solves one task with 2 of 2 rollouts, and spends its budget on two others, then has 33 %.
func byProblem(tasks []Task) []problem {
	rollouts, scoredTasks := 0, 0
	for _, t := range tasks {
		rollouts += t.Scored
		scoredTasks += min(1, t.Scored)
	}
	return pooled(tasks, func(t Task) (float64, float64) {
		if t.Unfinished {
			return 0, float64(max(1, rollouts)) / float64(max(1, scoredTasks))
		}
		return float64(t.Solved) + t.SolvedForStopped, float64(t.Scored)
	})
}

// meanOfTasks returns the mean over the tasks that have a number, or nil if none has.
func meanOfTasks(tasks []Task, of func(Task) *float64) *Share {
	problems := pooled(tasks, func(t Task) (float64, float64) {
		if number := of(t); number != nil {
			return *number, 1
		}
		return 0, 0
	})
	if problems == nil {
		return nil
	}
	return new(success(problems))
}

// success returns the share of solved rollouts. The rollouts of a problem are not independent of
// each other, so the standard error is that of a ratio with the problems as clusters.
func success(problems []problem) Share {
	share, parts := ratio(problems)
	return Share{min(1, share), spread(parts)} // with lots, many lucky survivors can give more than 1
}

// ratio returns the share of solved rollouts, and what each problem adds to its error.
func ratio(problems []problem) (share float64, parts []float64) {
	solved, scored := 0.0, 0.0
	for _, p := range problems {
		solved, scored = solved+p.solved, scored+p.tries
	}
	if scored == 0 {
		return 0, nil
	}
	share = solved / scored
	for _, p := range problems {
		parts = append(parts, (p.solved-share*p.tries)/scored)
	}
	return share, parts
}

// spread returns the standard error of a sum of independent parts whose mean is 0. It is nil if
// there is only one.
func spread(parts []float64) *float64 {
	n, sum := float64(len(parts)), 0.0
	if n < 2 {
		return nil
	}
	for _, p := range parts {
		sum += p * p
	}
	return new(math.Sqrt(sum * n / (n - 1)))
}

// passAt returns the share of all sets of k rollouts that contain a solved one (Chen et al. 2021,
// arXiv:2107.03374, equation 1). It is nil if failures have left the task with fewer.
func (t Task) passAt(k int) *float64 {
	if v, ok := (dataset.TaskLine{Scored: t.Scored, Positive: t.Solved}).PassAt(k); ok || t.Unfinished {
		return &v
	}
	// A search often ends at its first success. Without these short tasks, only the hard ones would count.
	if t.Searched && t.Solved > 0 {
		return new(1.0)
	}
	if t.Searched && !t.HasUnscored {
		return new(0.0)
	}
	return nil
}

// compare sets the difference to an earlier result, over the problems that both have. It is nil if
// there are none.
func (r *Result) compare(earlier *Result) {
	equal := pairResults(earlier, r)
	r.Unequal = equal.unequal
	before := map[string]problem{}
	for _, p := range byProblem(equal.before) {
		before[p.name] = p
	}
	var old, now []problem
	for _, p := range byProblem(equal.now) {
		if was, ok := before[p.name]; ok {
			old, now = append(old, was), append(now, p)
		}
	}
	if r.Difference = nil; len(now) == 0 {
		return
	}
	was, less := ratio(old)
	is, parts := ratio(now)
	for i := range parts {
		parts[i] -= less[i]
	}
	r.Difference = &Difference{To: earlier.Model, Problems: len(now), Share: Share{is - was, spread(parts)}}
}
