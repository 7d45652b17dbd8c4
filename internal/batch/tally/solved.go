package tally

import (
	"fmt"

	"focus/internal/text/figures"
)

// SolvedTasks says how many tasks a strategy solves for its tokens. It leaves out groups that began within
// a solved conversation. A task counts once in each epoch.
type SolvedTasks struct {
	Tasks int `json:"tasks"`
	// Solved counts the tasks in which some rollout without a hint has succeeded, also a branch.
	Solved int   `json:"solved"`
	Tokens int64 `json:"generated_tokens"`
	// Unfinished counts the tasks that are [figures.Task.Unfinished].
	Unfinished int `json:"unfinished,omitempty"`
}

func (s *SolvedTasks) add(o SolvedTasks) {
	s.Tasks += o.Tasks
	s.Solved += o.Solved
	s.Unfinished += o.Unfinished
	s.Tokens += o.Tokens
}

// Describe writes the counts for a person.
func (s SolvedTasks) Describe() string {
	text := fmt.Sprintf("%d of %d tasks with %d generated tokens", s.Solved, s.Tasks, s.Tokens)
	if s.Solved > 0 {
		text += fmt.Sprintf(", or one for each %.0f tokens", float64(s.Tokens)/float64(s.Solved))
	}
	if s.Unfinished > 0 {
		text += fmt.Sprintf("; in %d, the search finished no rollout that counts (hinted ones and probes do not)", s.Unfinished)
	}
	return text
}

// Task counts a finished group that began at the root.
func (c *Counters) Task(task figures.Task) {
	if !task.Counts() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.t.SolvedTasks = SolvedTasks{Tasks: 1, Tokens: c.t.Tokens}
	if task.Solved {
		c.t.SolvedTasks.Solved = 1
	}
	if task.Unfinished() {
		c.t.SolvedTasks.Unfinished = 1
	}
}

// Successes counts the rollouts with a reward above `search.solved_above`.
type Successes struct {
	Above float64 `json:"solved_above"`
	// Scored counts the rollouts that were compared with Above. Releases up to 0.4.0 have compared none, so a
	// run that one of them began has fewer here than in [Tally].
	Scored int `json:"scored"`
	Count  int `json:"count"`
	// ForStopped is the number of paths that lots have stopped and for which the successes stand.
	ForStopped float64 `json:"for_stopped,omitempty"`
}

// Sum returns the successes with those of the stopped paths. Divided by Scored, it is right on average.
func (s Successes) Sum() float64 { return float64(s.Count) + s.ForStopped }

// Estimated returns s for people: its Count has the successes of the stopped paths too.
func (s Successes) Estimated() Successes {
	return Successes{Above: s.Above, Scored: s.Scored, Count: figures.Successes(s.Count, s.ForStopped, s.Scored)}
}

func (s *Successes) add(o Successes) {
	if o.Scored > 0 {
		s.Above = o.Above
	}
	s.Scored += o.Scored
	s.Count += o.Count
	s.ForStopped += o.ForStopped
}

func (s *Successes) count(reward, solvedAbove float64) {
	s.Above = solvedAbove
	s.Scored++
	if reward > solvedAbove {
		s.Count++
	}
}

// OrAboveZero returns [Successes.Estimated] if s has all scored rollouts. Otherwise it returns the count of the rewards above 0,
// which every release has kept.
func (s Successes) OrAboveZero(positive, scored int) Successes {
	if s.Scored == scored {
		return s.Estimated()
	}
	return Successes{Scored: scored, Count: positive}
}
