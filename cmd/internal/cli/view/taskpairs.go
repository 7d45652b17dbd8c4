package view

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/task/taskcontent"
)

// taskKey is the name of a task, also in different runs. Tasks with another content can have the same one.
type taskKey struct{ source, task string }

func taskKeyOf(t dataset.TaskLine) taskKey {
	name := string(t.Task)
	if renewedID.MatchString(name) {
		name, _, _ = strings.Cut(name, "-") // only the hash stays from step to step
	}
	return taskKey{t.Source, name}
}

// needsPrompt reports whether only the prompt tells a task from others of its key, even within one run. FocusTrainer does
// not give focus all columns of a row, so the levels of a game can differ in nothing but what `reset` says.
func needsPrompt(t dataset.TaskLine) bool { return renewedID.MatchString(string(t.Task)) }

func compareTaskKeys(a, b taskKey) int {
	return cmp.Or(cmp.Compare(a.source, b.source), cmp.Compare(a.task, b.task))
}

// contentRule reports whether two tasks are equal.
type contentRule func(a, b taskcontent.Content) bool

// ruleBetween returns the rule for the tasks of two sides. Within one training, as for two of its evaluations, plays of
// the same row are one task, whatever the environment has written into their prompts.
func ruleBetween(a, b target) contentRule {
	ofOneTraining := a.Evaluation != nil && b.Evaluation != nil && a.Evaluation.Training == b.Evaluation.Training
	if ofOneTraining || a.R == b.R {
		return func(a, b taskcontent.Content) bool { return a.WithoutPrompt().Equal(b.WithoutPrompt()) }
	}
	return taskcontent.Content.Equal
}

// scoredTask is a task with all its groups on one side of a comparison.
type scoredTask struct {
	dataset.TaskLine
	// typical is the first rollout whose reward is nearest to the mean.
	typical place
}

// Typical returns the id of the rollout that stands for the task.
func (t scoredTask) Typical() string { return string(t.typical.entry().ID) }

// scoredTasks returns the tasks of a run or an evaluation that have a mean reward. The tasks of one key differ in their
// content.
func scoredTasks(of target) map[taskKey][]scoredTask {
	type name struct {
		key   taskKey
		level taskcontent.Content
	}
	var numbers taskcontent.Numbering[name]
	var groups [][]group
	for g := range groupsOf(of.Parts, dataset.Query{}) {
		if g.Mean == nil {
			continue
		}
		called := name{key: taskKeyOf(g.TaskLine)}
		if needsPrompt(g.TaskLine) {
			called.level = g.Content
		}
		task, again := numbers.Of(called, g.Content)
		if !again {
			groups = append(groups, nil)
		}
		groups[task] = append(groups[task], g)
	}
	tasks := map[taskKey][]scoredTask{}
	for _, same := range groups {
		var lines []dataset.TaskLine
		for _, g := range same {
			g.Task = same[0].Task // Pooled needs one id
			lines = append(lines, g.TaskLine)
		}
		pooled := dataset.Pooled(lines)[0]
		key := taskKeyOf(pooled)
		tasks[key] = append(tasks[key], scoredTask{pooled, nearest(same, *pooled.Mean)})
	}
	return tasks
}

// pairEqual pairs the equal ones among the tasks of one key, and returns those that are left on each side.
func pairEqual(a, b []scoredTask, equal contentRule) (pairs []taskPair, onlyA, onlyB []scoredTask) {
	onlyB = slices.Clone(b)
	for _, task := range a {
		rule := equal
		if needsPrompt(task.TaskLine) {
			rule = taskcontent.Content.Equal
		}
		at := slices.IndexFunc(onlyB, func(other scoredTask) bool { return rule(task.Content, other.Content) })
		if at < 0 {
			onlyA = append(onlyA, task)
			continue
		}
		pairs = append(pairs, taskPair{A: task, B: onlyB[at]})
		onlyB = slices.Delete(onlyB, at, at+1)
	}
	return pairs, onlyA, onlyB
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
func (p taskPair) Diff() float64 { return withoutNoise(*p.B.Mean-*p.A.Mean, math.Abs(*p.A.Mean)) }

// withoutNoise returns 0 for a sum that is no more than the rounding error of terms with this size.
func withoutNoise(sum, size float64) float64 {
	if math.Abs(sum) <= 1e-12*size {
		return 0
	}
	return sum
}
