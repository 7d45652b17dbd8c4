package view

import (
	"maps"
	"slices"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/rollout"
)

// course is a training through all its runs: the steps and the evaluations that no rollback has undone. A run
// without a trainer has an empty one.
type course struct {
	// members and trained are what it is made of.
	members []member
	trained []*trained

	steps       []rundir.Step
	evaluations []recordedEvaluation
	starts      []start
	// uses is replaced when an index shows more trees, because snapshots share it.
	uses map[rollout.TreeID]dataset.Use
}

// recordedEvaluation is an evaluation with the run that has its line.
type recordedEvaluation struct {
	rundir.Evaluation
	dir, tag string
}

// renewed returns the course of the members. That is c if neither they nor their steps and evaluations have changed.
func (c *course) renewed(members []member, of []*contents) *course {
	var all []*trained
	for _, files := range of {
		all = append(all, files.trained)
	}
	if slices.Equal(members, c.members) && slices.Equal(all, c.trained) {
		return c
	}
	return courseOf(members, all)
}

func courseOf(members []member, all []*trained) *course {
	c := &course{members: members, trained: all, uses: map[rollout.TreeID]dataset.Use{}}
	for i, m := range members {
		steps, undone := m.divideSteps(all[i])
		if i == 0 {
			c.steps = slices.Clip(steps)
		} else {
			c.steps = append(c.steps, steps...)
		}
		for tree, use := range rundir.UsesOf(steps, undone) {
			c.uses[tree+rollout.TreeID(m.tag)] = use
		}
		for _, e := range all[i].evaluations {
			e.Step += m.shift
			if e.Step <= m.keeps {
				c.evaluations = append(c.evaluations, recordedEvaluation{e, m.folder.dir, m.tag})
			}
		}
		c.starts = append(c.starts, m.starts(steps, undone)...)
	}
	return c
}

// divideSteps returns the batches of a run that stay and those that are undone, with the numbers of the training.
func (m member) divideSteps(t *trained) (steps, undone []rundir.Step) {
	steps, undone = shifted(t.steps, m.shift), shifted(t.undone, m.shift)
	cut := slices.IndexFunc(steps, func(s rundir.Step) bool { return !m.isOnLine || s.Number > m.keeps })
	if cut < 0 {
		return steps, undone
	}
	return steps[:cut], slices.Concat(undone, steps[cut:])
}

func shifted(steps []rundir.Step, by int) []rundir.Step {
	if by == 0 {
		return steps
	}
	steps = slices.Clone(steps)
	for i := range steps {
		steps[i].Number += by
	}
	return steps
}

// undoneTrees returns which trees of a part a rollback has undone, or nil if there are none. It adds to learned the
// uses that only the index can tell.
func (c *course) undoneTrees(p *packed, learned map[rollout.TreeID]dataset.Use) (undone []bool) {
	at := slices.IndexFunc(c.members, func(m member) bool { return m.folder == p.folder })
	for i := range p.head.Trees {
		t := &p.head.Trees[i]
		use, known := c.uses[t.ID]
		if known && !use.RolledBack {
			continue
		}
		if later, found := c.laterUse(at, t, p.stored(string(t.ID))); found {
			learned[t.ID] = later
			continue
		}
		if !known && !c.wasAbandoned(at, t) {
			continue
		}
		if !known {
			learned[t.ID] = dataset.Use{RolledBack: true}
		}
		if undone == nil {
			undone = make([]bool, len(p.head.Trees))
		}
		undone[i] = true
	}
	return undone
}

// laterUse finds the step of a later run that has trained a tree. An asynchronous trainer keeps finished groups in its
// checkpoint. Only their draws depend on the step at which their run began, so no later group has the same id.
func (c *course) laterUse(at int, t *dataset.TreeEntry, id string) (dataset.Use, bool) {
	if !c.members[at].isOnLine || !rundir.IsAcrossUpdates(t.Draw) {
		return dataset.Use{}, false
	}
	for _, m := range c.members[at+1:] {
		if use, known := c.uses[rollout.TreeID(id+m.tag)]; known && !use.RolledBack {
			return use, true
		}
	}
	return dataset.Use{}, false
}

// wasAbandoned reports whether a tree that no batch names was waiting for one when the training restarted.
func (c *course) wasAbandoned(at int, t *dataset.TreeEntry) bool {
	m, steps := c.members[at], c.trained[at].steps
	if !m.isOnLine || len(steps) == 0 {
		return !m.isHead()
	}
	// Older runs name no trees, and output.max_mib deletes the first lines of steps.jsonl.
	first := steps[0]
	if len(first.Taken) == 0 || first.Updates > 1 && (m.parent == nil || first.Number+m.shift > m.from+1) {
		return false
	}
	return !m.isHead() || rundir.LifeOfDraw(t.Draw) < steps[len(steps)-1].Life
}

// learn adds uses without a change to the map that older snapshots have.
func (c *course) learn(uses map[rollout.TreeID]dataset.Use) {
	if len(uses) > 0 {
		c.uses = maps.Clone(c.uses)
		maps.Copy(c.uses, uses)
	}
}
