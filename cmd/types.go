package cmd

import (
	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/internal/batch/engine"
	"focus/search/credit"
)

// Estimator turns the rewards of a task's tree into advantages. [EstimatorOf] makes
// one, from a [credit.Func] for a method of your own.
type Estimator = job.Estimator

// ValueModel estimates the expected reward at a checkpoint. Only its field Values is required.
type ValueModel = job.ValueModel

type (
	// Player plays the rollouts of a job in place of the agent loop.
	Player = engine.Player
	// PlayerAbilities say what else a [Player] can do.
	PlayerAbilities = engine.Abilities
	// Program describes a [Player] that writes its own prompts, has its own tools, and plays each branch to
	// its end. Its job needs no environment, and the keys that only the agent loop can apply are refused.
	// The configuration of such a player has the method `Program() cmd.Program`.
	Program = job.Program
)

// EstimatorOf returns the estimator of a method with its options.
func EstimatorOf(e credit.Estimator) Estimator {
	return kinds.EstimatorOf(e)
}
