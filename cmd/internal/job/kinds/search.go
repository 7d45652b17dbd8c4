package kinds

import (
	"errors"
	"fmt"
	"slices"

	"focus/internal/config/defaults"
	"focus/rollout"
	"focus/search"
)

// treeConfig has the keys of one strategy and those that every strategy has.
type treeConfig[C any] struct {
	Own      C `yaml:",inline"`
	treeKeys `yaml:",inline"`
}

// Validate reports the problems of both.
func (c treeConfig[C]) Validate() error { return errors.Join(validate(c.Own), c.treeKeys.Validate()) }

// treeKeys are the keys that every strategy has.
type treeKeys struct {
	// Budget limits what one tree may cost. A number that is absent or 0 is no limit.
	Budget search.Cost `yaml:"budget"`
	// Gate limits how the tree grows. Default: the limits of the strategy.
	Gate search.Gate `yaml:"gate"`
	// Order in which results are added to a tree. tickets: the order in which they were
	// requested, which is reproducible. arrival: the order in which they finish. Default
	// tickets.
	Order search.Order `yaml:"order"`
	// BranchPoints says from which nodes a search may continue. manager: those
	// that the context manager offers. every_decision: after every reply. sparse: the
	// root, and right after the context was compacted. Default: every_decision if the
	// strategy branches and your own manager has chosen none, otherwise manager.
	BranchPoints string `yaml:"branch_points"`
	// Proposal is a list of sampling parameters. One of them is drawn for each edge.
	// Default: all edges use the sampling parameters of the run.
	Proposal []proposedKeys `yaml:"proposal"`

	search.Spread `yaml:",inline"`
}

// proposedKeys are sampling parameters that edges can use instead of those of the run.
type proposedKeys struct {
	// Name of these sampling parameters. It is recorded with each edge. The name anchor
	// means the sampling parameters of the run. Required.
	Name string `yaml:"name"`
	// Weight says how often these sampling parameters are drawn, compared with the
	// others of the list. Default 1.
	Weight *float64 `yaml:"weight" default:"1"`
	// Temperature from 0.01 to 2. Each entry needs it, except anchor. Default: that of the run.
	Temperature *float64 `yaml:"temperature"`
	// TopP is refused here, because a trainer needs a probability for every token. Default: all tokens.
	TopP *float64 `yaml:"top_p"`
	// TopK must be 0 here, because a trainer needs a probability for every token. Default 0: all tokens.
	TopK int `yaml:"top_k"`
	// MinP must be 0 here, because a trainer needs a probability for every token. Default 0: all tokens.
	MinP float64 `yaml:"min_p"`
}

var branchPoints = map[string]rollout.BranchPoints{
	"manager": nil, "every_decision": rollout.EveryDecision{}, "sparse": rollout.SparseCheckpoints{},
}

// Validate reports every key out of range.
func (k treeKeys) Validate() error {
	var errs []error
	if err := k.Budget.Validate(); err != nil {
		errs = append(errs, fmt.Errorf("budget: %w", err))
	}
	if k.Gate.InFlight < 0 || k.Gate.Width < 0 {
		errs = append(errs, fmt.Errorf("gate: in_flight is %d and width is %d, must be at least 0", k.Gate.InFlight, k.Gate.Width))
	}
	if k.Order != "" && k.Order != search.Tickets && k.Order != search.Arrival {
		errs = append(errs, fmt.Errorf("order: is %q, must be %s or %s", k.Order, search.Tickets, search.Arrival))
	}
	if _, ok := branchPoints[k.BranchPoints]; !ok && k.BranchPoints != "" {
		errs = append(errs, fmt.Errorf("branch_points: is %q, must be manager, every_decision or sparse", k.BranchPoints))
	}
	named := map[string]bool{}
	for i, l := range k.Proposal {
		if named[l.Name] && l.Name != "" {
			errs = append(errs, fmt.Errorf("proposal[%d].name: %q is used twice: choose another name, because rollouts record only the name", i, l.Name))
		}
		named[l.Name] = true
		if err := l.validate(); err != nil {
			errs = append(errs, fmt.Errorf("proposal[%d]: %w", i, err))
		}
	}
	return errors.Join(errs...)
}

func (l proposedKeys) validate() error {
	var errs []error
	bad := func(wrong bool, format string, args ...any) {
		if wrong {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	bad(l.Name == "", "name: is missing")
	bad(l.Weight != nil && !(*l.Weight > 0), "weight: must be above 0")
	given := l.Temperature != nil || l.TopP != nil || l.TopK != 0 || l.MinP != 0
	bad(l.Name == search.AnchorName && given, "name: %s means the sampling parameters of the run: remove the other keys", search.AnchorName)
	bad(l.Name != search.AnchorName && !given, "temperature: is missing for %q", l.Name)
	bad(l.Temperature != nil && !(*l.Temperature >= 0.01 && *l.Temperature <= 2), "temperature: must be from 0.01 to 2")
	bad(l.TopP != nil || l.TopK != 0 || l.MinP != 0, "top_p, top_k and min_p cannot be used here, because a trainer needs a probability for every token: use only temperature")
	return errors.Join(errs...)
}

// on applies the keys to a strategy. A key that is absent changes nothing.
func (k treeKeys) on(s search.Strategy) search.Strategy {
	if k.Budget != (search.Cost{}) {
		s.Budget, s.Rollouts = k.Budget, 0
	}
	if k.Order != "" {
		s.Order = k.Order
	}
	if k.BranchPoints != "" {
		s.BranchPoints = branchPoints[k.BranchPoints]
	}
	s.Passes = slices.Clone(s.Passes)
	for i := range s.Passes {
		p := &s.Passes[i]
		if k.Gate.InFlight > 0 {
			p.Gate.InFlight = k.Gate.InFlight
		}
		if k.Gate.Width > 0 {
			p.Gate.Width = k.Gate.Width
		}
		if len(k.Proposal) > 0 {
			p.Proposal = k.mixture()
		}
	}
	return s
}

func (k treeKeys) mixture() search.Mixture {
	var m search.Mixture
	for _, l := range k.Proposal {
		part := search.Part{Weight: *defaults.Fill(l).Weight, Sampling: search.Sampling{Name: l.Name}}
		if l.Name != search.AnchorName {
			sp := rollout.DefaultSampling()
			sp.Temperature = *l.Temperature
			part.Sampling.Params = &sp
		}
		m.Parts = append(m.Parts, part)
	}
	return m
}
