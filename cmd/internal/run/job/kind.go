package job

import (
	"cmp"
	"context"
	"errors"

	"focus/agent"
	"focus/cmd/internal/run/tally"
	"focus/env"
	"focus/env/reward"
	"focus/internal/config"
)

// Kind describes a kind where it is registered. Unlike the abilities of what it builds, this is known without
// building it, and a wrapper does not pass it on. Only Name is required.
type Kind struct {
	// Name is the value of the key kind, and Doc is one line about it.
	Name, Doc string

	// Needs is what an environment or a reward needs of its job. With it, `focus tasks` starts no Python and no
	// sandbox. It is nil for a user's kind, which can say that only in its abilities, and is built to find out.
	Needs *Needs
	// NoMistakeTurn is as in the abilities of an environment or a reward. It is said here for the kinds that
	// a released program may wrap in order to name the turn, so that its wrapper still works with rewind.
	NoMistakeTurn bool

	// Answer says how a reward finds the answer in the last reply.
	Answer AnswerSearch
	// IsOutcome says that a reward is the one that the environment or the program gives.
	IsOutcome bool
	// UnscoredHint is added to the refusal of an environment that gives no rewards.
	UnscoredHint string

	// Faster says what to change if the kind is the slowest part of a job.
	Faster tally.Remedy
	// InPython says that an estimator, a value model or the sessions of an environment lie in the job's Python workers.
	InPython bool
	// ReadsEpisode says that a value model needs no next prompt.
	ReadsEpisode bool
	// Embedded says that a policy computes in this process.
	Embedded bool
	// Borrowed says that the kind stands for a value of the program that runs the job. The job does not close
	// it, and its keys do not say what it does.
	Borrowed bool

	// Service says that an environment or a policy is a server that the user runs.
	Service bool
	// KeepsMessages says that a context manager never removes or replaces a message, and CutsReplies that it
	// samples replies in segments.
	KeepsMessages, CutsReplies bool
	// BeginsWithGroup says that a strategy begins with `size` independent rollouts, and has the credit of a
	// group. OnlyGroup says that it plays no others.
	BeginsWithGroup, OnlyGroup bool
	// PerRollout says that an estimator only compares the rewards of independent rollouts.
	PerRollout bool
	// LearnsFromEqualRewards says that an estimator needs the groups whose rewards are all the same.
	LearnsFromEqualRewards bool

	// PathIsFile says that the key path never names a folder, and ModelIsPath that the key model can name one.
	PathIsFile, ModelIsPath bool
}

// AnswerSearch is how a reward finds the answer in a text.
type AnswerSearch int

const (
	// NoAnswerSearch is for a reward that reads the rollout in its own way.
	NoAnswerSearch AnswerSearch = iota
	// AnswerAnywhere takes what looks like an answer, such as the last number.
	AnswerAnywhere
	// AnswerIsCode is like AnswerAnywhere, but the answer has many lines.
	AnswerIsCode
	// AnswerByPattern takes only what a pattern of the job matches.
	AnswerByPattern
)

// Guesses reports whether the search would also find answers in text that the model has not written.
func (a AnswerSearch) Guesses() bool { return a == AnswerAnywhere || a == AnswerIsCode }

// Register adds a kind to a section of a [Registry]. C is its configuration.
func Register[C, T any](section *config.Registry[Deps, T], kind Kind, build func(Deps, C) (T, error)) {
	var zero C
	RegisterDefaults(section, kind, zero, build)
}

// RegisterDefaults is [Register] with the values of absent keys.
func RegisterDefaults[C, T any](section *config.Registry[Deps, T], kind Kind, defaults C, build func(Deps, C) (T, error)) {
	config.RegisterNoted(section, kind.Name, kind.Doc, kind, defaults, build)
}

// KindOf returns the description of a section's kind, or zero if it was registered without one.
func KindOf(kinds config.Kinds, s config.Section) Kind {
	kind, _ := config.NoteOf(kinds, s).(Kind)
	return kind
}

// Needs decide the limits of a source and how its rows are read. Some commands need them without opening the job.
type Needs struct {
	// MaxSteps and MaxTokens are the defaults of the section agent, or 0.
	MaxSteps, MaxTokens int
	// Terminal and Code are the fields of taskfile.Config.
	Terminal, Code bool
	// WritesPrompt is that of env.Abilities. The description of a kind says whether it can be true after the probe.
	WritesPrompt bool
}

func needsOfEnv(can env.Abilities) Needs {
	return Needs{MaxSteps: can.MaxSteps, MaxTokens: can.MaxTokens, Terminal: can.Terminal != nil, WritesPrompt: can.WritesPrompt}
}

func needsOfReward(r reward.Reward) Needs { return Needs{MaxTokens: r.MaxTokens, Code: r.CodeTasks} }

// and returns what two kinds need together. The larger limit wins, because a reply that is cut would lose the
// reward that needs it whole.
func (n Needs) and(other Needs) Needs {
	return Needs{
		MaxSteps: max(n.MaxSteps, other.MaxSteps), MaxTokens: max(n.MaxTokens, other.MaxTokens),
		Terminal: n.Terminal || other.Terminal, Code: n.Code || other.Code,
		WritesPrompt: n.WritesPrompt || other.WritesPrompt,
	}
}

// limit returns the section agent with the limits that a rollout gets.
func (n Needs) limit(a Agent) Agent {
	a.MaxSteps = cmp.Or(a.MaxSteps, n.MaxSteps, agent.DefaultMaxSteps)
	a.MaxTokens = cmp.Or(a.MaxTokens, n.MaxTokens, agent.DefaultMaxTokens)
	return a
}

// needs returns what the environment and the rewards of a source need. After an error, it returns what the
// other kinds say.
func (p *Plan) needs(ctx context.Context) (Needs, error) {
	if p.opened != nil {
		return *p.opened, nil
	}
	all, errs := p.envNeeds(ctx)
	for _, section := range p.Config.Reward {
		one, err := p.rewardNeeds(ctx, section)
		all = all.and(p.asNeeded(section, one))
		errs = errors.Join(errs, err)
	}
	return all, errs
}

// envNeeds builds a user's environment and closes it again, without its probe.
func (p *Plan) envNeeds(ctx context.Context) (Needs, error) {
	if known := KindOf(&p.registry.Envs, p.Config.Env).Needs; known != nil {
		return *known, nil
	}
	l, d := p.newLive(ctx)
	e, err := p.registry.Envs.Build(d, p.Config.Env)
	if err != nil {
		return Needs{}, errors.Join(err, l.Close())
	}
	can := e.Abilities()
	l.closers.addUnlessBorrowed(&p.registry.Envs, p.Config.Env, can.Close)
	return needsOfEnv(can), l.Close()
}

// rewardNeeds builds a user's reward and closes it again.
func (p *Plan) rewardNeeds(ctx context.Context, section config.Section) (Needs, error) {
	if known := KindOf(&p.registry.Rewards, section).Needs; known != nil {
		return *known, nil
	}
	l, d := p.newLive(ctx)
	d.Program = p.program()
	r, err := p.registry.Rewards.Build(d, section)
	if err != nil {
		return Needs{}, errors.Join(err, l.Close())
	}
	l.closers.add(r.Close)
	return needsOfReward(r.Reward), l.Close()
}
