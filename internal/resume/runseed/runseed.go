// Package runseed derives the ids of a task's group from the seed of its run.
package runseed

import (
	"strconv"

	"focus/rollout"
)

// Of returns the seed of a run.
func Of(seed int64) Seed { return Seed(strconv.FormatInt(seed, 10)) }

// Seed is the seed of a run, as text. All ids of a task's group come from it and the key of the task.
type Seed string

// Tree returns the id of a task's tree.
func (s Seed) Tree(t rollout.Task) rollout.TreeID {
	return rollout.TreeID(rollout.DeriveID("tree", string(s), string(t.Key())))
}

// Group returns the id of a task's group.
func (s Seed) Group(t rollout.Task) rollout.GroupID {
	return rollout.GroupID(rollout.DeriveID("group", string(s), string(t.Key())))
}

// Rollout returns the id of a task's rollout.
func (s Seed) Rollout(t rollout.Task, branch string) rollout.RolloutID {
	return rollout.RolloutID(rollout.DeriveID("rollout", string(s), string(t.Key()), branch))
}
