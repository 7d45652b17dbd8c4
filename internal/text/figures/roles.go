package figures

import (
	"fmt"
	"strings"
)

// Role says whether a rollout counts in a mean, or why it does not. Reports have these names in JSON.
type Role string

// The roles. A rollout has the first one that fits.
const (
	Unscored Role = "without_reward"
	Hinted   Role = "hinted"
	Probe    Role = "probes"
	Apart    Role = "apart"
	Counted  Role = "counted"
)

// Rollout describes a rollout that has ended.
type Rollout struct{ Scored, Hinted, Probe, Apart bool }

// Role returns the role of the rollout.
func (r Rollout) Role() Role {
	switch {
	case !r.Scored:
		return Unscored
	case r.Hinted:
		return Hinted
	case r.Probe:
		return Probe
	case r.Apart:
		return Apart
	}
	return Counted
}

// LeftOut counts by their roles the rollouts that a mean leaves out. It is nil if there are none.
type LeftOut map[string]int

// With adds n rollouts, unless they count, and returns the map.
func (l LeftOut) With(role Role, n int) LeftOut {
	if role == Counted || n <= 0 {
		return l
	}
	if l == nil {
		l = LeftOut{}
	}
	l[string(role)] += n
	return l
}

// Describe lists the rollouts, and the tasks that are [Task.Unfinished]. It is empty if there are none.
func (l LeftOut) Describe(unfinished int) string {
	var parts []string
	add := func(n int, one, many string) {
		if n == 1 {
			parts = append(parts, "1 "+one)
		} else if n > 1 {
			parts = append(parts, fmt.Sprint(n, " ", many))
		}
	}
	add(l[string(Unscored)], "rollout without a reward", "rollouts without a reward")
	add(l[string(Hinted)], "hinted rollout", "hinted rollouts")
	add(l[string(Probe)], "probe", "probes")
	add(l[string(Apart)], "branch that is compared apart", "branches that are compared apart")
	add(unfinished, "task whose search finished no rollout that counts", "tasks whose search finished no rollout that counts")
	return strings.Join(parts, ", ")
}

// Task says what the rollouts of one tree show about their task. The zero value has no rollouts.
type Task struct {
	// Solved says that a rollout without a hint has succeeded, also a probe or a branch.
	Solved bool

	hasReward, hasRollout bool
}

// Add adds a rollout that has ended.
func (t *Task) Add(role Role, reward, solvedAbove float64) {
	if role == Hinted {
		return
	}
	t.hasRollout = t.hasRollout || role != Probe
	if role != Unscored {
		t.hasReward = true
		t.Solved = t.Solved || reward > solvedAbove
	}
}

// Unfinished reports whether the search has ended no rollout but probes and hinted ones, as when its budget ran out.
func (t Task) Unfinished() bool { return !t.hasRollout }

// Counts reports whether the task is either solved or unsolved. It is neither if failures have cost it all rewards.
func (t Task) Counts() bool { return t.hasReward || t.Unfinished() }
