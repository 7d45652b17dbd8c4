package group

import (
	"context"
	"errors"
	"fmt"

	"focus/agent"
	contexts "focus/context"
	"focus/dataset"
	"focus/env"
	"focus/internal/batch/engine"
	"focus/internal/batch/wiring"
	"focus/internal/config/unmade"
	"focus/internal/resume/runseed"
	"focus/policy"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
	"focus/search/value"
)

// Config has the parts of a [Player]. They mean the same as in [focus/agent/batch.Job].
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
	policy   policy.Policy
	source   *engine.Source
	strategy search.Strategy
	// values is nil without [Config].Value.
	values *engine.Values
	seed   runseed.Seed
	// rootWeight is [credit.Tree].Planned, or 0 if the strategy does not tell its size.
	rootWeight int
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
	strategy, ownFunc, err := wiring.AdoptFunc(c.Search.Strategy(), nil)
	if err != nil {
		return nil, fmt.Errorf("group: %w", err)
	}
	c.Agent.UniqueCallIDs = true
	// The choice of the strategy comes first, then the agent's, then the context manager's.
	if strategy.BranchPoints != nil || c.Agent.BranchPoints == nil {
		c.Agent.BranchPoints = wiring.BranchPoints(strategy, c.Agent.Context)
	}
	loop, err := wiring.NewLoop(c.Agent)
	if err != nil {
		return nil, err
	}
	can := c.Agent.Env.Abilities()
	source := &engine.Source{Player: withoutPrefixes{loop}}
	wiring.DescribeSource(source, can)
	onlyAtRoot := wiring.ForksOnlyAtRoot(strategy, loop.Manager(), wiring.HasOneReply(can, loop))
	p := &Player{
		agent: loop.Agent, policy: c.Agent.Policy, source: source, strategy: strategy, seed: runseed.Of(c.Agent.Seed),
		rootWeight: wiring.Trial{Strategy: strategy, IsOneFunction: ownFunc != nil, ForksOnlyAtRoot: onlyAtRoot}.KnownSize(),
	}
	if c.Value != nil {
		p.values = wiring.Values(c.Value)
	}
	if err := p.check(); err != nil {
		return nil, err
	}
	return p, nil
}

// withoutPrefixes starts each rollout at the beginning of its task, also if the task has a solved conversation. A tree
// does not tell [Player.Rows] whether that conversation was reproduced.
type withoutPrefixes struct{ wiring.Loop }

func (w withoutPrefixes) Abilities() engine.Abilities {
	can := w.Loop.Abilities()
	can.Follow = nil
	return can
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
	refuse(s.Values() && p.values == nil, "it needs Config.Value")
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
	refuse(p.rootWeight == 0, "set PlannedRollouts to the number of rollouts of a tree in which none ends early")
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
	e, rules := wiring.Complete(e)
	if err := checkEstimator(e); err != nil {
		return dataset.Rows{}, fmt.Errorf("group: credit: %w", err)
	}
	c := Converter{
		Estimate: func(_ string, numbers credit.Tree) (*credit.Credit, error) { return e.Estimate(numbers) },
		Seed:     string(p.seed), Planned: p.rootWeight,
	}
	if rules != nil {
		c.FoldRules = FoldRules(*rules)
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
