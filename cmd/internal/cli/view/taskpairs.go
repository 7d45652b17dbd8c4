package view

import (
	"cmp"
	"math"
	"strings"

	"focus/dataset"
)

// taskKey is the same for all groups of a task, also in different runs.
type taskKey struct{ source, task, prompt string }

func taskKeyOf(t *dataset.TreeEntry) taskKey {
	if !renewedID.MatchString(string(t.Task)) {
		return taskKey{source: t.Source, task: string(t.Task)}
	}
	// Only the hash stays from step to step. It is also the same for the levels of a game that differ only in what
	// `reset` says, so the prompt counts too.
	hash, _, _ := strings.Cut(string(t.Task), "-")
	return taskKey{t.Source, hash, t.Prompt}
}

func compareTaskKeys(a, b taskKey) int {
	return cmp.Or(cmp.Compare(a.source, b.source), cmp.Compare(a.task, b.task), cmp.Compare(a.prompt, b.prompt))
}

// scoredTask is a task with all its groups on one side of a comparison.
type scoredTask struct {
	dataset.TaskLine
	// typical is the first rollout whose reward is nearest to the mean.
	typical place
}

// Typical returns the id of the rollout that stands for the task.
func (t scoredTask) Typical() string { return string(t.typical.entry().ID) }

// scoredTasks returns the tasks of a run or an evaluation that have a mean reward.
func scoredTasks(of target) map[taskKey]scoredTask {
	groups := map[taskKey][]group{}
	for g := range groupsOf(of.Parts, of.query()) {
		if g.Mean != nil {
			key := taskKeyOf(place{g.part, g.Members[0]}.tree())
			groups[key] = append(groups[key], g)
		}
	}
	tasks := map[taskKey]scoredTask{}
	for key, same := range groups {
		var lines []dataset.TaskLine
		for _, g := range same {
			g.Task = same[0].Task // Pooled knows a task by its id
			lines = append(lines, g.TaskLine)
		}
		pooled := dataset.Pooled(lines)[0]
		tasks[key] = scoredTask{pooled, nearest(same, *pooled.Mean)}
	}
	return tasks
}

// nearest returns the first rollout of the groups whose reward is nearest to a number.
func nearest(groups []group, reward float64) (best place) {
	least := math.Inf(1)
	for _, g := range groups {
		for _, i := range g.Members {
			e := place{g.part, i}.entry()
			if distance := math.Abs(e.Reward - reward); e.Scored && distance < least {
				least = distance
				best = place{g.part, i}
			}
		}
	}
	return best
}

// taskPair is a task that both sides of a comparison have.
type taskPair struct {
	A, B  scoredTask
	Label taskLabel
}

// Diff returns how much higher the mean reward of B is.
func (p taskPair) Diff() float64 { return *p.B.Mean - *p.A.Mean }
