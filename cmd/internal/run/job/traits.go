package job

import (
	"focus/cmd/internal/run/tally"
	"focus/env/reward"
	"focus/internal/config"
)

// Traits are what the registry says about a kind that comes with focus. Unlike abilities, they are known
// without building the kind, and a wrapper does not pass them on.
type Traits struct {
	// NoMistakeTurn is as in the abilities of an environment or a reward. It is said here for the kinds that
	// a released program may wrap in order to name the turn, so that its wrapper still works with rewind.
	NoMistakeTurn bool
	// Unopened has the limits and the form of rows that a reward needs, without its functions. So
	// `focus tasks` starts no Python and no sandbox. If it is nil, the reward is built to find out.
	Unopened *reward.Reward
	// IsOutcome says that a reward is the one that the environment or the program gives.
	IsOutcome bool
	// UnscoredHint is added to the refusal of an environment that gives no rewards.
	UnscoredHint string
	// Faster says what to change if the kind is the slowest part of a job.
	Faster tally.Remedy
	// InPython says that the sessions of an environment lie in the job's Python workers.
	InPython bool
	// Embedded says that a policy computes in this process.
	Embedded bool
	// PathIsFile says that the key path never names a folder, and ModelIsPath that the key model can name one.
	PathIsFile, ModelIsPath bool
}

// SetTraits describes a registered kind of a section, such as "env". A policy is described as a teacher too.
func SetTraits(r *Registry, section, kind string, t Traits) {
	config.Annotate(r.sections()[section], kind, t)
	if section == "policy" && r.teachers.Has(kind) {
		config.Annotate(&r.teachers, kind, t)
	}
}

// traitsOf returns zero for a kind that nobody has described.
func traitsOf(kinds config.Kinds, s config.Section) Traits {
	t, _ := config.NoteOf(kinds, s).(Traits)
	return t
}
