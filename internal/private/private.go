// Package private lets the packages of focus pass values to each other inside released types. An exported field or
// another parameter would be a promise to users.
package private

import "focus/rollout"

// SavedTextsKey names the store of the manager `workspace` in a rollout's context data.
const SavedTextsKey = "focus.workspace"

// ForcedFoldKey is set in the context data that a manager gets for a fold of [Facts].ForcesFolds.
const ForcedFoldKey = "focus.forced"

const positionKey = "focus.position"

// AtPosition returns the state that a context manager gets, which knows its own rewrites by its position in a list.
func AtPosition(s *rollout.State, position int) rollout.State {
	if position == 0 {
		return *s
	}
	return s.WithContextData(positionKey, position)
}

// Position returns that of [AtPosition], or 0.
func Position(s *rollout.State) int {
	position, _ := s.ContextData(positionKey).(int)
	return position
}

// Job is what a job tells its agents and its Python. agent.Config and python.Host embed it, and [JobOf] is the only way to it.
type Job struct{ facts Facts }

// Facts are the values of a [Job].
type Facts struct {
	// UniqueCallIDs numbers tool calls through the rollout. Without it, each reply begins with call_0.
	UniqueCallIDs bool
	// EarlierRules says that the run began before rundir.RulesOfOneLoop, and must keep its rows.
	EarlierRules bool
	// ForcesFolds lets each context manager fold once without its trigger, for focus doctor.
	ForcesFolds bool
	// BuiltInEnv says that the environment is one of focus, so it does nothing with a part of a reply.
	BuiltInEnv bool
	// BeforeDeclarations says that a python.Host follows the rules before rundir.RulesOfDeclarations.
	BeforeDeclarations bool
	// EarlierRewards says the same of how it calls reward functions.
	EarlierRewards bool
	// BeforePlainLoops says that the run began before rundir.RulesOfPlainLoops, or reuses such a run.
	BeforePlainLoops bool
	// EarlierEpisodes says that it began before those rules itself, so the notes of a fold are its last reply.
	EarlierEpisodes bool
	// MayFuse lets the embedded engine use fused multiply-add. Only code that knows the rules of its run sets it: a
	// policy that a user's Go program has built may resume a run from before rundir.RulesOfFusedArithmetic.
	MayFuse bool
	// Modules has the texts of the modules that each file of a python.Host can import. The pointer keeps Facts comparable.
	Modules *map[string]string
}

func (j *Job) jobFacts() *Facts { return &j.facts }

// JobOf returns the facts in a value that embeds a [Job].
func JobOf(config interface{ jobFacts() *Facts }) *Facts { return config.jobFacts() }

// IsSideQuestion reports whether t is a trained question of a context manager that lies between two turns of one row.
func IsSideQuestion(t *rollout.Turn) bool {
	return t.Fold != nil && t.Conversation != nil && t.Conversation.Aside
}
