package evaluate

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"focus/dataset"
	"focus/internal/batch/tally"
	"focus/internal/task/taskcontent"
	"focus/internal/text/figures"
)

// Task has the rewards of one task.
type Task struct {
	ID string `json:"id"`
	// Source is empty outside a mixture.
	Source string `json:"source,omitempty"`
	// Problem is the same for tasks that ask the same.
	Problem string `json:"problem"`
	// Content tells whether another result has an equal task. It is zero if no rollout of the task has begun.
	Content taskcontent.Content `json:"content,omitzero"`
	// Difficulty is empty if it is not known.
	Difficulty string `json:"difficulty,omitempty"`
	// Scored counts the rollouts with a reward, and Solved those of them that solved the task.
	Scored int     `json:"scored"`
	Solved int     `json:"solved"`
	Reward float64 `json:"reward_sum"`
	// SolvedForStopped is the number of stopped paths for which those of Solved stand. HasLots says that the search has
	// drawn lots.
	SolvedForStopped float64 `json:"solved_for_stopped,omitempty"`
	HasLots          bool    `json:"has_lots,omitempty"`
	// Majority and Chosen are the results of [Majority] and [Chosen], if the source has answers or estimates.
	Majority *float64 `json:"majority,omitempty"`
	Chosen   *float64 `json:"chosen,omitempty"`
	// Returned is the success of the answer that the search has returned. ReturnedHinted says that it had a hint.
	Returned       *float64 `json:"returned,omitempty"`
	ReturnedHinted bool     `json:"returned_hinted,omitempty"`
	// Unfinished says that the search has finished no rollout. The task then counts as unsolved.
	Unfinished bool `json:"unfinished,omitempty"`
	// Searched says that a search has chosen the number of rollouts, and HasUnscored that one has no reward.
	Searched    bool `json:"-"`
	HasUnscored bool `json:"-"`
}

// Add adds a rollout. It is solved if its reward is above the limit. A survivor of a lot counts for the stopped paths too.
func (t *Task) Add(e *dataset.Entry, above float64) {
	t.Scored, t.Reward = t.Scored+1, t.Reward+e.Reward+e.ForStopped
	t.HasLots = t.HasLots || e.HasLot()
	if e.IsAbove(above) {
		t.Solved++
		t.SolvedForStopped += e.StandsFor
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
	// PassAt estimates how many tasks are solved by at least one of k rollouts, for k up to
	// the rollouts of a task.
	PassAt []PassAt `json:"pass_at,omitempty"`
	// Majority, Chosen and Returned are the means of those of the tasks.
	Majority *Share `json:"majority,omitempty"`
	Chosen   *Share `json:"chosen,omitempty"`
	Returned *Share `json:"returned,omitempty"`
	// SearchReadRewards says that the ground truth may have steered the search, and so have helped all three.
	SearchReadRewards bool `json:"search_read_rewards,omitempty"`
	// Levels has the success by difficulty, the easiest first.
	Levels []Level `json:"difficulties,omitempty"`
	// Sources has the success by source of a mixture.
	Sources []Level `json:"sources,omitempty"`
	// Problems is the number of different problems that count.
	Problems int `json:"problems"`
	Scored   int `json:"rollouts_scored"`
	// Unscored rollouts ended without a reward. Failed ones were ended by the infrastructure.
	// Neither is counted in the other numbers.
	Unscored int `json:"rollouts_without_reward"`
	Failed   int `json:"rollouts_failed"`
	// LeftOut counts all rollouts that are not in Scored, by the reason. Hinted has the successes of the hinted ones.
	LeftOut figures.LeftOut `json:"left_out,omitempty"`
	Hinted  tally.Successes `json:"hinted,omitzero"`
	// Metrics are those of a batch.
	Metrics map[string]float64 `json:"metrics,omitempty"`
	// Cut counts the rollouts with a reply that reached a token limit or was ended in a loop.
	Cut int `json:"rollouts_with_cut_reply"`
	// SolvedTasks counts the tasks with a success, and their tokens.
	SolvedTasks tally.SolvedTasks `json:"solved_tasks,omitzero"`
	// Difference is that to the first result of a report.
	Difference *Difference `json:"difference,omitempty"`
	// Unequal counts the tasks that Difference leaves out, because that result has another content under their id.
	Unequal int    `json:"tasks_with_other_content,omitempty"`
	Tasks   []Task `json:"tasks"`
	// PlayedNow says that this command has played the tasks. It is false for a result that was read from a file.
	PlayedNow bool `json:"-"`
}

// Share is a number between 0 and 1.
type Share struct {
	Value float64 `json:"value"`
	// StdErr is the standard error over problems. It is null if there is only one.
	StdErr *float64 `json:"standard_error"`
}

// PassAt is the share of the tasks that are solved by at least one of K rollouts.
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

// New computes the result of a model from its tasks. What they do not show is left to the caller.
func New(model string, tasks []Task) Result {
	r := Result{Model: model, Tasks: tasks}
	all := byProblem(tasks)
	r.Problems = len(all)
	var reward float64
	for _, t := range tasks {
		r.Scored, reward = r.Scored+t.Scored, reward+t.Reward
	}
	if r.Problems > 0 {
		r.Success = new(success(all))
	}
	if r.Scored > 0 {
		r.MeanReward = new(reward / float64(r.Scored))
	}
	most := 0
	for _, t := range tasks {
		most = max(most, t.Scored)
	}
	// The formula of pass@k needs the end of each rollout.
	hasLots := slices.ContainsFunc(tasks, func(t Task) bool { return t.HasLots })
	for k := 2; k <= most && !hasLots; k *= 2 {
		r.PassAt = append(r.PassAt, PassAt{k, *meanOfTasks(tasks, func(t Task) *float64 { return t.passAt(k) })})
	}
	r.Majority = meanOfTasks(tasks, func(t Task) *float64 { return t.Majority })
	r.Chosen = meanOfTasks(tasks, func(t Task) *float64 { return t.Chosen })
	r.Returned = meanOfTasks(tasks, func(t Task) *float64 { return t.Returned })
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
		if name := nameOf(t); name != "" && (t.Scored > 0 || t.Unfinished) {
			levels[name] = append(levels[name], t)
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(levels), byNumber) {
		level := byProblem(levels[name])
		out = append(out, Level{name, len(level), success(level)})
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
