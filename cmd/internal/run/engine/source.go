package engine

import (
	"context"
	"slices"

	"focus/agent"
	"focus/cmd/internal/run/tally"
	"focus/cmd/internal/run/teacher"
	"focus/env"
	"focus/internal/blame"
	"focus/internal/throttle"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// Source plays and scores one kind of task.
type Source struct {
	Player Player
	// Rewards replace those of the environment, if there are any.
	Rewards []Reward
	// DropsEnvReward says that there are some, and that none of them reads the reward of the environment.
	DropsEnvReward bool
	// EnvFindsAnswer says that a reward above 0 proves that the environment has read the replies rightly.
	EnvFindsAnswer bool
	// Single says that there is no environment, so that each rollout is one reply.
	Single bool
	// Manager is what the context manager leaves in the prompts.
	Manager ManagerTrace
	// HasTools says that the environment offers tools. Those of a context manager do not count.
	HasTools bool
	// MultiTurn is that of each [reward.Sample].
	MultiTurn bool
	// Sandboxed says that each rollout has a sandbox.
	Sandboxed bool
	// RootWeight is zero in a run that counts the rollouts of each tree.
	RootWeight RootWeight
	// SolvedAbove is the reward that a solved conversation must exceed.
	SolvedAbove float64
	// Solution returns the reference solution of a task, for [Config.Judge]. It can be nil.
	Solution func(rollout.Task) string
	// Teacher scores the rows. It can be nil.
	Teacher *teacher.Teacher
}

// Player plays rollouts. The agent loop is one. Another player can use a different program.
type Player interface {
	// Play plays an expansion and returns its checkpoints. The last one is where the
	// expansion ended, also after an error. An error is a failure of the infrastructure.
	// The job then plays the expansion again, but not after a [policy.Error], nor after an
	// error that has a Cause method and is not Temporary.
	Play(ctx context.Context, e agent.Expansion) ([]agent.Checkpoint, error)
	// Bounds returns the maximum number of turns and of sampled tokens of an expansion.
	Bounds(s rollout.State, decisions int) (turns, tokens int)
	Abilities() Abilities
}

// Abilities say what else a player can do. A function is nil if it cannot.
type Abilities struct {
	// Branching, PlayOnce and MaxSessions are as in [env.Abilities].
	Branching   env.Branching
	PlayOnce    bool
	MaxSessions func() int
	// MaxSteps is that of the agent's loop. It is 0 for a player that counts its steps in another way.
	MaxSteps int
	// Parser is the name of the parser that reads the replies.
	Parser string
	// Code has the SHA-256 of the user's files that the player runs, by their paths. A run is not
	// resumed after one of them has changed.
	Code map[string]string
	// Tools returns the tools that the model has in a task.
	Tools func(rollout.Task) []rollout.ToolSchema
	// Start begins a rollout without asking for a reply, and Next returns the next prompt of a state.
	Start func(ctx context.Context, task rollout.Task, branch string) (rollout.State, error)
	Next  func(rollout.State) (policy.Prompt, error)
	// Follow is [agent.Agent.Follow]. A player that has it must read [agent.Expansion].Start.
	Follow func(ctx context.Context, task rollout.Task, branch string) (start, end rollout.State, err error)
}

// Bound returns the most turns and tokens that an expansion may cost. Folds, prompts, tool
// calls and time are not known in advance.
func (s *Source) Bound(from *search.Node, p search.Pick) search.Cost {
	turns, tokens := s.Player.Bounds(from.State, p.Decisions)
	return search.Cost{Leaves: 1, Turns: turns, GeneratedTokens: tokens}
}

// source is a Source while the engine runs.
type source struct {
	*Source
	can     Abilities
	scorer  judge
	breaker *Breaker[*active]
	// lane lets fewer rollouts play at once when the host runs short, or when they cost each other attempts.
	lane     throttle.Lane
	sessions sessions
	openings openings
	// valued has what each reward gave to its first groups; see [source.countValued].
	valued []watchedReward
	workingRewards
}

// workingRewards has the names of the rewards that have given a value without an error. Only the goroutine of the engine may use it.
type workingRewards map[string]bool

// open starts a source. before has its counts from before the run was resumed.
func (c Config) open(s *Source, before *tally.Tally) *source {
	names := workingRewards{}
	for name, r := range before.Rewards {
		names[name] = r.Scored > r.AsZero
	}
	out := &source{
		Source: s, can: s.Player.Abilities(), workingRewards: names, lane: throttle.Lane{Sandboxed: s.Sandboxed},
		scorer:  judge{rewards: s.Rewards, text: c.Policy.Abilities().Text, seed: c.Seed, early: needsEarlyRewards(c.Strategy), single: s.Single, retries: c.Retries},
		breaker: NewBreaker[*active](c.GiveUp, before),

		valued: make([]watchedReward, len(s.Rewards)+1),
	}
	out.scorer.warnings = c.Warnings
	out.scorer.sequences = &sequencer{policy: c.Policy, can: c.Policy.Abilities(), tools: out.tools, manager: s.Manager}
	return out
}

// rewardFailure says why the reward of a rollout cannot be trusted, or is nil. An error that is scored 0
// counts too as long as that reward has never worked, because then the job is the likely cause.
func (w workingRewards) rewardFailure(end rollout.State) *rollout.Failure {
	f := tally.RewardFailure(end)
	for _, p := range end.Parts {
		// The job waits for the service behind an observer, whose values a filter or an estimator may read.
		if p.Failure == nil || p.Uncounted && !isServiceDown(p.Failure) {
			continue
		}
		// A reward that raises an error for one odd reply may score it 0. One that has never given a value may
		// just lack its package, and then all those zeros would be wrong.
		if playedAgain(p.Failure) || f == nil && !w[p.Name] {
			f = p.Failure
		}
	}
	return f
}

// failure returns a failure of a rollout of the tree or of its reward, or nil. It prefers one after
// which the group is played again.
func (w workingRewards) failure(t *search.Tree) (worst *rollout.Failure) {
	for n := range t.Nodes() {
		f := n.Failure
		if f == nil && n.State.Done() {
			f = w.rewardFailure(n.State)
		}
		if f != nil && !tally.Dropped(f) && (worst == nil || playedAgain(f)) {
			worst = f
		}
	}
	return worst
}

// playedAgain reports whether a failure ends when somebody mends its cause, so that its group should
// be played then.
func playedAgain(f *rollout.Failure) bool {
	return slices.Contains([]blame.Verdict{blame.Outage, blame.Gone, blame.Job}, blame.Of(f))
}

func (s *source) tools(t rollout.Task) []rollout.ToolSchema {
	if s.can.Tools == nil {
		return nil
	}
	return s.can.Tools(t)
}

func isServiceDown(f *rollout.Failure) bool { return playedAgain(f) && blame.Of(f) != blame.Job }
