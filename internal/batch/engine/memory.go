package engine

import (
	"focus/dataset"
	"focus/internal/batch/shared"
	"focus/rollout"
)

// Memory is what the earlier groups have left for a group. It is fixed before the group begins.
type Memory struct {
	// State is what the search and the estimator keep for the task, or empty; see [CreditCall].State.
	State string
	// Shared has the numbers that the searches of all tasks share.
	Shared shared.Values
}

// Written is what a user's search leaves for later groups.
type Written struct {
	// State is [Memory].State after the search. The estimator goes on from it.
	State     string
	Additions []dataset.SharedAddition
}

// MemoryOf returns the memory of a task that is being played.
func (c *Config) MemoryOf(t rollout.Task) Memory {
	if c.Memory == nil {
		return Memory{}
	}
	return c.Memory(t)
}
