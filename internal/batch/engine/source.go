package engine

import (
	"context"
	"slices"

	"focus/agent"
	"focus/env"
	"focus/internal/batch/events"
	"focus/internal/batch/facts"
	"focus/internal/batch/teacher"
	"focus/internal/fault/blame"
	"focus/internal/fault/throttle"
	"focus/internal/turn/scoring"
	"focus/policy"
	"focus/rollout"
	"focus/search"
)

// Source is one part of a mixture: the player that generates its rollouts, and the rewards that score them.
type Source struct {
	Player Player
	// Rewards are the job's rewards. If there are any, they replace the rewards of the environment.
	Rewards []Reward
	// EnvOnError and EnvSection are to the environment what [Reward].OnError and Section are to a reward. EnvSection is
	// empty for a built-in environment, which never stops the job.
	EnvOnError, EnvSection string
	// EnvScores says that the environment is known to have code for a reward. EnvDrops says that it may leave a rollout
	// without one on purpose. EnvInGo says that it is the user's Go code.
	EnvScores, EnvDrops, EnvInGo bool
	// Single says that there is no environment, so that each rollout is one reply.
	Single bool
	// Manager says how the context manager makes prompts differ from the episode.
	Manager ManagerTrace
	// HasTools says that the environment offers tools. The tools of a context manager do not count.
	HasTools bool
	// MultiTurn tells the rewards that a rollout can have several turns; see [reward.Sample].MultiTurn.
	MultiTurn bool
	// Sandboxed says that each rollout has a sandbox.
	Sandboxed bool
	// RootWeight is the planned weight of each tree's root. If it is zero, the estimator counts the
	// rollouts of each tree instead.
	RootWeight RootWeight
	// SolvedAbove is the reward that a solved conversation must exceed.
	SolvedAbove float64
	// Solution returns the reference solution of a task, for [Config.Judge]. It can be nil.
	Solution func(rollout.Task) string
	// Teacher is the model that gives its logprobs to the training sequences, for distillation. It can be nil.
	Teacher *teacher.Teacher
}

// Player generates rollouts. It is the built-in agent loop, an agent program, or a user's own loop.
type Player interface {
	// Play plays an expansion and returns its checkpoints. The last one is where the
	// expansion ended, also after an error. An error is a failure of the infrastructure.
	// The job then plays the expansion again, but not after a [policy.Error], nor after an
	// error that has a Cause method and is not Temporary.
	Play(ctx context.Context, e agent.Expansion) ([]agent.Checkpoint, error)
	// Bounds returns the turns and the sampled tokens to reserve for an expansion; see [agent.Agent.Bounds].
	Bounds(s rollout.State, decisions int) (turns, tokens int)
	Abilities() Abilities
}

// Abilities has the optional features of a player. A function is nil if the player lacks that feature.
type Abilities struct {
	// Branching says how the environment's sessions branch, PlayOnce that the log may answer in its place, and
	// MaxSessions how many it can have open; see [env.Abilities].
	Branching   env.Branching
	PlayOnce    bool
	MaxSessions func() int
	// MaxSteps is the limit of turns of the built-in agent loop. It is 0 for a player that counts its
	// steps in another way.
	MaxSteps int
	// Parser is the name of the parser that reads the replies.
	Parser string
	// Code has the SHA-256 of the user's files that the player runs, by their paths. A run is not
	// resumed after one of them has changed.
	Code map[string]string
	// Tools returns the tools that the model has in a task, unless the environment names others. Each turn has its own.
	Tools func(rollout.Task) []rollout.ToolSchema
	// Start begins a rollout without asking for a reply, and Next returns the next prompt of a state.
	Start func(ctx context.Context, task rollout.Task, branch string) (rollout.State, error)
	Next  func(rollout.State) (policy.Prompt, error)
	// Follow replays a solved conversation, as [agent.Agent.Follow] does. Its expansion has only Task, Branch, Log and
	// Replies. A player that has it must start its rollouts from [agent.Expansion].Start.
	Follow func(ctx context.Context, e agent.Expansion) (start, end rollout.State, err error)
}

// Bound returns the turns and tokens to reserve for an expansion. Folds, prompts, tool
// calls and time are not known in advance.
func (s *Source) Bound(from *search.Node, p search.Pick) search.Cost {
	turns, tokens := s.Player.Bounds(from.State, p.Decisions)
	return search.Cost{Leaves: 1, Turns: turns, GeneratedTokens: tokens}
}

// source is a [Source] together with its state while the engine runs: its breaker, its sessions and its rewards so far.
type source struct {
	*Source
	// can and described are set at the first task. Until then, a source may still wait for its player.
	can       Abilities
	described *events.Source
	scorer    rewardScorer
	breaker   *Breaker[*openGroup]
	// lane lets fewer rollouts play at once when the host runs short of resources, or when rollouts make
	// each other fail.
	lane     throttle.Lane
	sessions sessions
	openings openings
	workingRewards
}

// workingRewards has the names of the rewards that have given a value without an error. Only the goroutine of the engine may use it.
type workingRewards map[string]bool

// openSource builds the running state of a source.
func (e *engine) openSource(s *Source, before Earlier) *source {
	names := workingRewards{}
	for _, name := range before.Rewards {
		names[name] = true
	}
	out := &source{Source: s, workingRewards: names, lane: throttle.Lane{Sandboxed: s.Sandboxed}, breaker: NewBreaker[*openGroup](e.GiveUp, before)}
	can := e.Policy.Abilities()
	out.scorer = rewardScorer{
		rewards: s.Rewards, single: s.Single, hasTools: s.HasTools, multiTurn: s.MultiTurn, zeroesEnv: s.EnvOnError == scoring.OnErrorZero,
		text: can.Text, decode: can.Decode, sequences: &sequencer{policy: e.Policy, can: can, tools: out.tools, manager: s.Manager},
		seed: e.Seed, early: needsEarlyRewards(e.Strategy), retries: e.Retries, warnings: e.warnings, standstills: e.standstills,
	}
	return out
}

// rewardFailure says why the reward of a rollout cannot be trusted, or is nil. An error that is scored 0
// counts too as long as that reward has never worked, because then the job is the likely cause.
func (w workingRewards) rewardFailure(end rollout.State) *rollout.Failure {
	f := facts.RewardFailure(end)
	for _, p := range end.Parts {
		// The failure of a reward that is only recorded counts only if its service is down. The job waits for that
		// service, because a filter or an estimator may read the values.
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
		if f != nil && !facts.Dropped(f) && (worst == nil || playedAgain(f)) {
			worst = f
		}
	}
	return worst
}

// playedAgain reports whether a failure lasts only until somebody mends its cause, such as an outage. Its group is then
// not written, but played again later.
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
