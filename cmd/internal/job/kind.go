package job

import (
	"cmp"
	"context"
	"errors"

	"focus/agent"
	"focus/env"
	"focus/env/reward"
	"focus/internal/batch/tally"
	"focus/internal/config"
)

// Kind describes one value of the key `kind` in a section of a job, such as the environment `terminal`. The description
// is given when the kind is registered. So, unlike abilities, it is known without building anything, and a kind that
// wraps another does not inherit it. Only Name is required.
type Kind struct {
	// Name is the value of the key kind, and Doc is one line about it.
	Name, Doc string

	// Needs is what an environment or a reward needs of its job. With this field, `focus tasks` has to start no Python
	// and no sandbox. The field is nil for a user's kind, which the job builds in order to read its abilities.
	Needs *Needs
	// NoMistakeTurn says that an environment never names the turn of a mistake. Its abilities have a field with
	// the same meaning, which a wrapper inherits. Kinds that users may wrap in order to name the turn set this field
	// instead, so that their wrappers still work with the search rewind.
	NoMistakeTurn bool

	// Answer says how a reward finds the answer in the last reply.
	Answer AnswerSearch
	// IsOutcome says that a reward only passes on the reward that the environment or the agent program gives.
	IsOutcome bool
	// UnscoredHint is advice that is added to the error for a job that has no reward and whose environment gives none.
	UnscoredHint string

	// Faster says what to change if the kind is the slowest part of a job.
	Faster tally.Remedy
	// InPython says that an estimator, a value model or the sessions of an environment run in the job's Python workers.
	InPython bool
	// ReadsEpisode says that a value model reads the episode, and so does not need the next prompt of a rollout.
	ReadsEpisode bool
	// Embedded says that a policy computes in this process.
	Embedded bool

	// Service says that an environment or a policy is a server that the user runs.
	Service bool
	// KeepsMessages says that a context manager never removes or replaces a message, and CutsReplies that it
	// samples replies in segments.
	KeepsMessages, CutsReplies bool
	// BeginsWithGroup says that a search strategy begins with `size` independent rollouts, and has the advantage
	// estimator of a plain group. OnlyGroup says that the strategy plays no further rollouts.
	BeginsWithGroup, OnlyGroup bool
	// PerRollout says that an estimator reads only the rewards of independent rollouts, and gives each one advantage.
	PerRollout bool
	// LearnsFromEqualRewards says that an estimator needs the groups whose rewards are all the same.
	LearnsFromEqualRewards bool
	// ForCritic says that an estimator leaves the baseline to the trainer's critic, which needs independent rollouts.
	ForCritic bool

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

// Guesses reports whether a reward that looks for the answer in this way would also find answers in text that the model
// has not written.
func (a AnswerSearch) Guesses() bool { return a == AnswerAnywhere || a == AnswerIsCode }

// Register adds a kind to a section of a [Registry]. C is the struct with the keys of that kind.
func Register[C, T any](section *config.Registry[Deps, T], kind Kind, build func(Deps, C) (T, error)) {
	var zero C
	RegisterDefaults(section, kind, zero, build)
}

// RegisterDefaults adds a kind as [Register] does. defaults has the values of the keys that a job leaves out.
func RegisterDefaults[C, T any](section *config.Registry[Deps, T], kind Kind, defaults C, build func(Deps, C) (T, error)) {
	config.RegisterNoted(section, kind.Name, kind.Doc, kind, defaults, build)
}

// KindOf returns the description of a section's kind, or zero if it was registered without one.
func KindOf(kinds config.Kinds, s config.Section) Kind {
	kind, _ := config.NoteOf(kinds, s).(Kind)
	return kind
}

// Needs is what the environment and the rewards of a source ask of the job: the default limits of a rollout, and how
// rows are read. Some commands need this without opening the job.
type Needs struct {
	// MaxSteps and MaxTokens are the defaults of agent.max_steps and agent.max_tokens. Zero means that the kind has no
	// default of its own.
	MaxSteps, MaxTokens int
	// Terminal says that the tasks are played in a terminal, and Code that replies are run against the tests of their
	// row. Both change how the dataset is read.
	Terminal, Code bool
	// WritesPrompt says that the environment adds a first observation to a task, so that rows need no prompt. In the
	// description of a kind, it says that the opened environment may do so.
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

// limit returns the job's section `agent` with the defaults of max_steps and max_tokens filled in. MaxTokens stays 0
// if a reply may use all the room in its context.
func (n Needs) limit(a Agent) Agent {
	a.MaxSteps = cmp.Or(a.MaxSteps, n.MaxSteps, agent.DefaultMaxSteps)
	a.MaxTokens = cmp.Or(a.MaxTokens, n.MaxTokens)
	return a
}

// needs returns what the environment and the rewards of a source ask of the job. If one of them cannot be built, needs
// returns the error together with what the others ask.
func (p *Plan) needs(ctx context.Context) (Needs, error) {
	if p.openedNeeds != nil {
		return *p.openedNeeds, nil
	}
	all, errs := p.envNeeds(ctx)
	for _, section := range p.Config.Reward {
		one, err := p.rewardNeeds(ctx, section)
		all = all.and(p.withoutObserverLimits(section, one))
		errs = errors.Join(errs, err)
	}
	return all, errs
}

// envNeeds returns what the environment asks of the job. To find that out, it builds a user's environment and closes it
// again, without probing it.
func (p *Plan) envNeeds(ctx context.Context) (Needs, error) {
	if known := KindOf(&p.registry.Envs, p.Config.Env).Needs; known != nil {
		return *known, nil
	}
	l, d := p.newLive(ctx)
	e, err := build(p, &p.registry.Envs, d, p.Config.Env)
	if err != nil {
		return Needs{}, errors.Join(err, l.Close())
	}
	can := e.Abilities()
	l.closeLater(p.Config.Env, can.Close)
	return needsOfEnv(can), l.Close()
}

// rewardNeeds returns what a reward asks of the job. To find that out, it builds a user's reward and closes it again.
func (p *Plan) rewardNeeds(ctx context.Context, section config.Section) (Needs, error) {
	if known := KindOf(&p.registry.Rewards, section).Needs; known != nil {
		return *known, nil
	}
	l, d := p.newLive(ctx)
	d.Program = p.program()
	r, err := build(p, &p.registry.Rewards, d, section)
	if err != nil {
		return Needs{}, errors.Join(err, l.Close())
	}
	l.closers.add(r.Close)
	return needsOfReward(r.Reward), l.Close()
}
