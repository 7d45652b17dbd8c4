package evaluate

import (
	"slices"

	"focus/internal/task/taskcontent"
)

// taskName is what a job calls a task.
type taskName struct{ source, id string }

// asked is what a task asks. Tasks that repeat a problem have the same one.
type asked struct {
	problem string
	content taskcontent.Content
}

func (t Task) name() taskName { return taskName{t.Source, t.ID} }
func (t Task) asked() asked   { return asked{t.Problem, t.Content} }

// pairing has the tasks of two results that have an equal task in the other.
type pairing struct {
	// before has those of the earlier result. now has the others, with the Problem that the earlier result gives them.
	before, now []Task
	// unequal counts the tasks of the later result that are left out, although the earlier one has a task with their id.
	unequal int
}

// pairResults finds the equal tasks of two results. One command gives all its models the same rows and seeds, so there
// it does not matter what the environment has written into their prompts.
func pairResults(before, now *Result) pairing {
	if before.PlayedNow && now.PlayedNow {
		return pair(withoutPrompts(before.Tasks), withoutPrompts(now.Tasks))
	}
	return pair(before.Tasks, now.Tasks)
}

func withoutPrompts(tasks []Task) []Task {
	tasks = slices.Clone(tasks)
	for i := range tasks {
		tasks[i].Content = tasks[i].Content.WithoutPrompt()
	}
	return tasks
}

// pair finds the equal tasks of two results. Two tasks are equal if their content is, and they have the same Problem or
// the same id. Problem alone is too strict, because it changes with tasks.system. It is also too loose, because it
// lacks a prompt that an environment writes, and can lack the ground truth. It decides alone only for a task without a
// content, as in the result of a release before 0.9.0.
func pair(before, now []Task) (p pairing) {
	byProblem, byName := map[string][]asked{}, map[taskName]asked{}
	listed := map[asked]bool{}
	for _, t := range before {
		byName[t.name()] = t.asked()
		if !listed[t.asked()] {
			listed[t.asked()] = true
			byProblem[t.Problem] = append(byProblem[t.Problem], t.asked())
		}
	}
	paired := map[asked]bool{}
	for _, t := range now {
		equal := slices.Clone(byProblem[t.Problem])
		namesake, hasNamesake := byName[t.name()]
		bothKnown := hasNamesake && namesake.content.Known() && t.Content.Known()
		if bothKnown {
			equal = append(equal, namesake)
		}
		equal = slices.DeleteFunc(equal, func(a asked) bool { return !a.content.Equal(t.Content) })
		if len(equal) == 0 {
			if bothKnown {
				p.unequal++
			}
			continue
		}
		for _, a := range equal {
			paired[a] = true
		}
		t.Problem = equal[0].problem
		p.now = append(p.now, t)
	}
	p.before = slices.DeleteFunc(slices.Clone(before), func(t Task) bool { return !paired[t.asked()] })
	return p
}
