package kinds

import (
	"cmp"
	"errors"
	"fmt"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/method"
	"focus/internal/batch/rewind"
	"focus/search"
)

// registerSearch adds the search strategies that come with focus.
func registerSearch(r *job.Registry) {
	job.RegisterDefaults(&r.Strategies, job.Kind{Name: "group", Doc: "independent rollouts of each task (RLOO, GRPO)", BeginsWithGroup: true, OnlyGroup: true},
		treeConfig[search.Group]{Own: search.Group{Size: 8}}, func(_ job.Deps, c treeConfig[search.Group]) (search.Strategy, error) {
			return c.On(c.on(c.Own.Strategy()))
		})
	registerTree(r, "pairs", "independent rollouts that are each doubled at a fixed turn; unbiased, and the tree to try first", search.DefaultPairs())
	registerTree(r, "tree-grpo", "independent rollouts, then new ones from turns drawn at random (Tree-GRPO)", search.DefaultTreeGRPO())
	registerTree(r, "spo-tree", "a tree where every node of a level has the same number of children (SPO-tree)", search.DefaultSPOTree())
	registerTree(r, "vineppo", "independent rollouts, and untrained ones that estimate the value of each node (VinePPO)", search.DefaultVinePPO())
	registerTree(r, "puct", "Monte Carlo tree search (PUCT, UCT, WU-UCT)", search.DefaultPUCT())
	registerTree(r, "value-refinement", "starts each new rollout where it improves the estimated values most for its cost", search.DefaultValueRefinement())
	registerScored(r, "treepo", "branches replies after every segment (TreePO)", search.DefaultTreePO(),
		func(s *search.TreePO) *search.Uncertainty { return &s.Score })
	registerScored(r, "treerl", "independent rollouts, then new ones from where the policy was least certain (TreeRL)", search.DefaultTreeRL(),
		func(s *search.TreeRL) *search.Uncertainty { return &s.Score })
	registerScored(r, "arpo", "branches after tool results, more often where the policy is uncertain (ARPO, AEPO)", search.DefaultARPO(),
		func(s *search.ARPO) *search.Uncertainty { return &s.Score })
	registerScored(r, "beam", "continues the best nodes of each depth, ranked by confidence or by a value model", search.DefaultBeam(),
		func(s *search.Beam) *search.Uncertainty { return &s.Score })
	registerScored(r, "best-first", "always continues the best node of the tree (DeepSearch)", search.DefaultBestFirst(),
		func(s *search.BestFirst) *search.Uncertainty { return &s.Score })
	job.RegisterDefaults(&r.Strategies, job.Kind{Name: "rewind", Doc: "independent rollouts; if they fail, new ones from just before a mistake that a reward or a judge names", BeginsWithGroup: true},
		treeConfig[rewindConfig]{Own: rewindConfig{Rewind: search.DefaultRewind()}}, func(d job.Deps, c treeConfig[rewindConfig]) (search.Strategy, error) {
			s, err := c.On(c.on(c.Own.Strategy()))
			if leaves := c.Budget.Leaves; c.Own.UntilSolved && leaves > 0 && leaves <= cmp.Or(c.Pilot, c.Own.Size) {
				return s, fmt.Errorf("budget.leaves: %d counts the first group too, and leaves no room for a branch: raise it, or lower size", leaves)
			}
			if err == nil && c.Own.Judge != nil {
				err = d.UseJudge(*c.Own.Judge)
			}
			return s, err
		})
	job.Register(&r.Strategies, job.Kind{Name: "python", Doc: "a search that you have written in Python", PathIsFile: true}, pythonStrategy)
}

func pythonStrategy(d job.Deps, c treeConfig[method.Config]) (s search.Strategy, err error) {
	switch {
	case c.Order == search.Arrival:
		return s, errors.New("order: a search in Python runs whole rounds, so arrival would save no time: remove the key")
	case c.Gate.Width > 0:
		return s, errors.New("gate.width: a search in Python decides itself how many children a node gets: remove the key")
	}
	own := &method.Search{}
	if methods := job.MethodsOf(d); methods != nil {
		own, err = methods.NewSearch(d.Context, c.Own, c.Budget)
		if err != nil {
			return s, err
		}
		c.Budget = own.Strategy().Budget
	}
	return c.On(c.on(own.Strategy()))
}

// rewindConfig is the configuration of rewind; see [search.Rewind].
type rewindConfig struct {
	search.Rewind `yaml:",inline"`
	// Judge is a model behind a chat API that names the turn of the mistake, where no reward does. Default:
	// none.
	Judge *rewind.JudgeConfig `yaml:"judge"`
}

// Validate reports every key out of range.
func (c rewindConfig) Validate() error {
	return errors.Join(c.Rewind.Validate(), validateJudge(c.Judge))
}

// validateJudge checks the key judge, which can be absent.
func validateJudge(c *rewind.JudgeConfig) error {
	if c == nil {
		return nil
	}
	if err := c.Validate(); err != nil {
		return fmt.Errorf("judge: %w", err)
	}
	return nil
}

// strategist is the configuration of a strategy in package search.
type strategist interface {
	Validate() error
	Strategy() search.Strategy
}

func registerTree[S strategist](r *job.Registry, kind, doc string, defaults S) {
	RegisterStrategyDefaults(r, kind, doc, defaults, func(s S) (search.Strategy, error) { return s.Strategy(), nil })
}

// scoreKeys say how the uncertainty of the policy is measured; see [search.UncertaintyOf].
type scoreKeys struct {
	// Score says how the uncertainty of the policy is computed from the negative logprobs of its tokens. sum: their
	// sum. mean: their mean. max: the highest. first: the mean of the first tokens. window: the highest mean of
	// consecutive tokens. Default: it depends on the strategy.
	Score string `yaml:"score"`
	// ScoreTokens is the number of tokens that the scores first and window use. Default
	// (0) 20 for first and 3 for window.
	ScoreTokens int `yaml:"score_tokens"`
}

// Validate reports an unknown score.
func (k scoreKeys) Validate() error {
	if _, err := search.UncertaintyOf(k.Score, k.ScoreTokens); err != nil {
		return fmt.Errorf("score: %w", err)
	}
	return nil
}

// scoredConfig is the configuration of a strategy that uses the uncertainty of the policy.
type scoredConfig[S strategist] struct {
	Own       S `yaml:",inline"`
	scoreKeys `yaml:",inline"`

	// score returns the field of S that the keys set.
	score func(*S) *search.Uncertainty
}

// scored applies the keys to the strategy. It ignores an unknown score, which Validate
// reports.
func (c scoredConfig[S]) scored() S {
	if u, err := search.UncertaintyOf(c.Score, c.ScoreTokens); err == nil {
		*c.score(&c.Own) = u
	}
	return c.Own
}

func (c scoredConfig[S]) Validate() error {
	return errors.Join(c.scoreKeys.Validate(), c.scored().Validate())
}

func registerScored[S strategist](r *job.Registry, kind, doc string, defaults S, score func(*S) *search.Uncertainty) {
	c := scoredConfig[S]{Own: defaults, Score: (*score(&defaults)).Name(), score: score}
	registerWithDeps(r, kind, doc, c, func(d job.Deps, c scoredConfig[S]) (search.Strategy, error) {
		s := c.scored()
		*score(&s) = withNotes{*score(&s)}
		return s.Strategy(), nil
	})
}
