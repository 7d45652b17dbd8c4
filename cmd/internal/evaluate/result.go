package evaluate

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"focus/cmd/internal/run/tally"
)

// Task has the rewards of one task.
type Task struct {
	ID string `json:"id"`
	// Source is empty outside a mixture.
	Source string `json:"source,omitempty"`
	// Problem is the same for tasks that ask the same.
	Problem string `json:"problem"`
	// Difficulty is empty if it is not known.
	Difficulty string `json:"difficulty,omitempty"`
	// Scored counts the rollouts with a reward, and Solved those of them that solved the task.
	Scored int     `json:"scored"`
	Solved int     `json:"solved"`
	Reward float64 `json:"reward_sum"`
	// Majority and Chosen are the results of [Majority] and [Chosen], if the source has answers or estimates.
	Majority *float64 `json:"majority,omitempty"`
	Chosen   *float64 `json:"chosen,omitempty"`
}

// Add adds a rollout. It is solved if its reward is above the limit.
func (t *Task) Add(reward, above float64) {
	t.Scored, t.Reward = t.Scored+1, t.Reward+reward
	if reward > above {
		t.Solved++
	}
}

// Result says what one model reached.
type Result struct {
	Model string `json:"model"`
	// Success is the share of the rollouts that solved their task. It is null if no rollout has a
	// reward, and so is MeanReward.
	Success *Share `json:"success"`
	// MeanReward is the mean reward of the rollouts.
	MeanReward *float64 `json:"mean_reward"`
	// PassAt estimates how many problems are solved by at least one of k rollouts, for k up to
	// the rollouts of a task.
	PassAt []PassAt `json:"pass_at,omitempty"`
	// Majority and Chosen are the means of those of the tasks, over problems.
	Majority *Share `json:"majority,omitempty"`
	Chosen   *Share `json:"chosen,omitempty"`
	// SearchReadRewards says that the ground truth may have steered the search, and so have helped both.
	SearchReadRewards bool `json:"search_read_rewards,omitempty"`
	// Levels has the success by difficulty, the easiest first.
	Levels []Level `json:"difficulties,omitempty"`
	// Sources has the success by source of a mixture.
	Sources []Level `json:"sources,omitempty"`
	// Problems is the number of different problems with a reward.
	Problems int `json:"problems"`
	Scored   int `json:"rollouts_scored"`
	// Unscored rollouts ended without a reward. Failed ones were ended by the infrastructure.
	// Neither is counted in the other numbers.
	Unscored int `json:"rollouts_without_reward"`
	Failed   int `json:"rollouts_failed"`
	// Cut counts the rollouts with a reply that reached a token limit or was ended in a loop.
	Cut int `json:"rollouts_with_cut_reply"`
	// SolvedTasks counts the tasks with a success, and their tokens.
	SolvedTasks tally.SolvedTasks `json:"solved_tasks,omitzero"`
	// Difference is that to the first result of a report.
	Difference *Difference `json:"difference,omitempty"`
	Tasks      []Task      `json:"tasks"`
}

// Share is a number between 0 and 1.
type Share struct {
	Value float64 `json:"value"`
	// StdErr is the standard error over problems. It is null if there is only one.
	StdErr *float64 `json:"standard_error"`
}

// PassAt is the share of the problems that are solved by at least one of K rollouts.
type PassAt struct {
	K int `json:"k"`
	Share
}

// Level has the success on the tasks of one difficulty or source.
type Level struct {
	Name     string `json:"name"`
	Problems int    `json:"problems"`
	Success  Share  `json:"success"`
}

// Difference compares a result with an earlier one.
type Difference struct {
	// To is the model of the earlier result.
	To string `json:"to"`
	// Problems is the number of problems that both results have. Value is the difference of the
	// success on them.
	Problems int `json:"problems"`
	Share
}

// New computes the result of a model from its tasks. Unscored, Failed, Cut, SolvedTasks, SearchReadRewards and
// Difference are left to the caller.
func New(model string, tasks []Task) Result {
	r := Result{Model: model, Tasks: tasks}
	all := byProblem(tasks)
	r.Problems = len(all)
	var reward float64
	for _, p := range all {
		r.Scored, reward = r.Scored+p.Scored, reward+p.Reward
	}
	if r.Scored > 0 {
		share, mean := success(all), reward/float64(r.Scored)
		r.Success, r.MeanReward = &share, &mean
	}
	most := 0
	for _, t := range tasks {
		most = max(most, t.Scored)
	}
	for k := 2; k <= most; k *= 2 {
		if at, ok := passAt(all, k); ok {
			r.PassAt = append(r.PassAt, at)
		}
	}
	r.Majority = meanByProblem(tasks, func(t Task) *float64 { return t.Majority })
	r.Chosen = meanByProblem(tasks, func(t Task) *float64 { return t.Chosen })
	r.Levels = split(tasks, func(t Task) string {
		if t.Source != "" && t.Difficulty != "" {
			return t.Source + ": " + t.Difficulty
		}
		return t.Difficulty
	})
	r.Sources = split(tasks, func(t Task) string { return t.Source })
	return r
}

// split returns the success for each name that a task has.
func split(tasks []Task, nameOf func(Task) string) (out []Level) {
	levels := map[string][]Task{}
	for _, t := range tasks {
		if name := nameOf(t); name != "" && t.Scored > 0 {
			levels[name] = append(levels[name], t)
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(levels), byNumber) {
		level := byProblem(levels[name])
		out = append(out, Level{name, len(level), success(level)})
	}
	return out
}

// byProblem adds up the tasks that have the same problem. Tasks without a reward are left out.
func byProblem(tasks []Task) []Task {
	at := map[string]int{}
	var out []Task
	for _, t := range tasks {
		if t.Scored == 0 {
			continue
		}
		i, ok := at[t.Problem]
		if !ok {
			at[t.Problem], out = len(out), append(out, t)
			continue
		}
		out[i].Scored, out[i].Solved, out[i].Reward = out[i].Scored+t.Scored, out[i].Solved+t.Solved, out[i].Reward+t.Reward
	}
	return out
}

// byNumber orders names by the number at their beginning, and then as texts.
func byNumber(a, b string) int {
	number := func(s string) (float64, error) {
		first, _, _ := strings.Cut(s, " ")
		return strconv.ParseFloat(first, 64)
	}
	x, errX := number(a)
	y, errY := number(b)
	if errX == nil && errY == nil && x != y {
		return cmp.Compare(x, y)
	}
	return cmp.Compare(a, b)
}
