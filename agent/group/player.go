package group

import (
	"context"
	"errors"
	"fmt"
	"time"

	"focus/agent"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/internal/config/unmade"
	"focus/internal/resume/runseed"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
	"focus/search/value"
)

// Config has the parts of a [Player]. They mean the same as in [focus/cmd.Job].
type Config struct {
	// Agent has the policy, the environment, the context manager, the limits and the seed. The environment must give
	// rewards. Tool calls always get unique ids, as in a job.
	Agent agent.Config
	// Search decides where rollouts branch. It is a configuration such as [search.TreeGRPO], or a [search.Strategy]. A
	// [search.Func] or a strategy of your own must set PlannedRollouts. A Func can ask the policy and score rollouts
	// only in a job, and not here. Default: groups of 8.
	Search interface {
		Validate() error
		Strategy() search.Strategy
	}
	// Value estimates the expected reward at each node, for a search that ranks nodes by it. Default: none.
	Value value.Func
}

// Player generates the group of rollouts for a task. [New] makes one. It is safe for concurrent use.
type Player struct {
	agent    *agent.Agent
	strategy search.Strategy
	value    value.Func
	seed     runseed.Seed
	// pausedTime is the ability of the policy, and may be nil.
	pausedTime func() time.Duration
}

var errNotMade = errors.New("group: make the Player with group.New")

// New probes the policy and the environment, and checks that the parts fit together. The caller closes both.
func New(ctx context.Context, c Config) (*Player, error) {
	if c.Search == nil {
		c.Search = search.Group{Size: 8}
	}
	if err := c.Search.Validate(); err != nil {
		return nil, fmt.Errorf("group: search: %w", err)
	}
	if err := probe(ctx, c.Agent); err != nil {
		return nil, fmt.Errorf("group: %w", err)
	}
	p := &Player{strategy: c.Search.Strategy(), value: c.Value, seed: runseed.Of(c.Agent.Seed)}
	c.Agent.UniqueCallIDs = true
	c.Agent.BranchPoints = branchPoints(p.strategy, c.Agent)
	var err error
	p.agent, err = agent.New(c.Agent)
	if err != nil {
		return nil, err
	}
	p.pausedTime = c.Agent.Policy.Abilities().PausedTime
	if err := p.check(); err != nil {
		return nil, err
	}
	return p, nil
}

// probe completes the abilities of the policy and of the environment. Without it, the rows of a server would lack the
// version of their weights, and nothing would have checked its logprobs.
func probe(ctx context.Context, a agent.Config) error {
	if a.Policy == nil || a.Env == nil {
		// There is nothing to probe. agent.New reports the missing policy or environment.
		return nil
	}
	if err := errors.Join(unmade.Check(a.Policy), unmade.Check(a.Env)); err != nil {
		return err
	}
	if probe := a.Policy.Abilities().Probe; probe != nil {
		if err := probe(ctx); err != nil {
			return fmt.Errorf("probe the policy: %w", err)
		}
	}
	if probe := a.Env.Abilities().Probe; probe != nil {
		if err := probe(ctx); err != nil {
			return fmt.Errorf("probe the environment: %w", err)
		}
	}
	return nil
}

// branchPoints chooses where a search may branch. The choice of the strategy comes first, then the agent's, then the
// context manager's. Without any, a strategy that branches gets every decision. Nil leaves the choice to the agent.
func branchPoints(s search.Strategy, a agent.Config) rollout.BranchPoints {
	if s.BranchPoints != nil {
		return s.BranchPoints
	}
	if a.BranchPoints != nil {
		return a.BranchPoints
	}
	if _, chosen := contexts.BranchPointsOf(a.Context); !chosen && s.Inner() {
		return rollout.EveryDecision{}
	}
	return nil
}

// check reports every part that a job would refuse, or that only a job can play.
func (p *Player) check() error {
	var errs []error
	refuse := func(wrong bool, text string) {
		if wrong {
			errs = append(errs, fmt.Errorf("group: search %s: %s", p.strategy.Name, text))
		}
	}
	s := p.strategy
	can := p.agent.Env().Abilities()
	if can.Unscored {
		errs = append(errs, errors.New("group: the environment gives no rewards; let it score, or use cmd.Job with Rewards"))
	}
	refuse(s.Rewinds(), "it needs the turns of mistakes, so use cmd.Job")
	refuse(s.Values() && p.value == nil, "it needs Config.Value")
	refuse(s.Inner() && can.Branching() == env.RootOnly, "it branches within a rollout, but the environment can only start at the beginning")
	refuse(s.Segments() && !cutsReplies(p.agent.Manager()), "it branches within a reply, so it needs contexts.Segments")
	model := p.agent.Abilities()
	// Turns that are sampled with other parameters get their target logprobs from a score at temperature 1. If the
	// job's own parameters were different from that, the importance ratios of a trainer would be wrong.
	if sp := p.agent.Sampling(); s.OffAnchor() {
		const needs = "it changes the sampling parameters, so it needs "
		refuse(model.Score == nil, needs+"a policy that can score tokens")
		refuse(sp.Temperature != 1 || sp.Truncates(), needs+"temperature 1 without truncation in Agent.Sampling")
		refuse(model.Description.LogprobMode == string(rollout.LogprobsRaw), needs+"processed logprobs, and the policy reports raw ones")
	}
	refuse(s.Logprobs() && model.Description.Capabilities["logprobs"] == false, "it needs logprobs, and the policy gives none")
	refuse(p.rootWeight() == 0, "set PlannedRollouts to the number of rollouts of a tree in which none ends early")
	return errors.Join(errs...)
}

func cutsReplies(m contexts.Manager) bool {
	can := m.Abilities()
	return can.Segmentation != nil || can.Defaults.Action == rollout.ActionTokenChunk
}

// Rows gives a tree from [Player.Play] its advantages, and returns what [dataset.Writer.Write] takes. Options that are
// all zero mean [credit.DefaultOptions], and [credit.FoldShape] gets [DefaultFoldRules]. The tree does not change, so
// another estimator can have it next.
func (p *Player) Rows(t *search.Tree, e credit.Estimator) (dataset.Rows, error) {
	if p.agent == nil {
		return dataset.Rows{}, errNotMade
	}
	if e.Options == (credit.Options{}) {
		e.Options = credit.DefaultOptions()
	}
	if err := checkEstimator(e); err != nil {
		return dataset.Rows{}, fmt.Errorf("group: credit: %w", err)
	}
	c := Converter{
		Estimate: func(_ string, numbers credit.Tree) (*credit.Credit, error) { return e.Estimate(numbers) },
		Seed:     string(p.seed), Planned: p.rootWeight(),
	}
	if e.Abilities().ReadsShaping {
		c.FoldRules = DefaultFoldRules()
	}
	tree, err := c.Convert(t)
	if err != nil {
		return dataset.Rows{}, err
	}
	tree.Text = p.agent.Abilities().Text
	return dataset.Build(tree)
}

func checkEstimator(e credit.Estimator) error {
	switch {
	case e.Abilities().ReadsMistakes:
		return errors.New("credit.Mistake needs the turns of mistakes, so use cmd.Job")
	case e.Options.DropBy != "" && e.Options.DropBy != credit.DropByReturn:
		return errors.New("DropBy names a reward of a job, so use cmd.Job")
	}
	return e.Validate()
}
