package wiring

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"focus/agent"
	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/config/unmade"
	"focus/internal/host/concurrency"
	"focus/internal/turn/scoring"
	"focus/search"
	"focus/search/credit"
	"focus/search/value"
)

// These are the defaults of a job's section `run`.
const (
	DefaultConcurrency = concurrency.Default
	DefaultRetries     = 2
	DefaultDrain       = 15 * time.Second
	DefaultOutageWait  = 15 * time.Minute
)

// Parts has the values that a Go program gives to a run. [focus/agent/batch.Job] describes the fields. Each can be zero.
type Parts struct {
	Agent  agent.Config
	Search interface {
		Validate() error
		Strategy() search.Strategy
	}
	Credit  credit.Estimator
	Rewards []reward.Reward
	OnError string
	Value   value.Func
}

// Validate reports every mistake that shows in the fields alone.
func (p Parts) Validate() error {
	a := p.Agent
	errs := []error{unmade.Check(a.Policy), unmade.Check(a.Env), scoring.CheckOnError(p.OnError), CheckLimits(a)}
	refuse := func(wrong bool, text string) {
		if wrong {
			errs = append(errs, errors.New(text))
		}
	}
	refuse(p.OnError != "" && a.Env == nil && len(p.Rewards) == 0, "OnError: is for Rewards and Agent.Env; give a part in Keys the key on_error instead")
	refuse(a.Replies != nil, "Agent.Replies: the run has its own log of replies; wrap Agent.Policy instead")
	refuse(a.RowTools, "Agent.RowTools: the run sees whether its tasks have tools; leave it out")
	refuse(a.BranchPoints != nil, "Agent.BranchPoints: set BranchPoints of the search.Strategy instead")
	refuse(a.IgnoreInGiven != nil, "Agent.IgnoreInGiven: write tasks.start.ignore in the Keys of a cmd.Job instead")
	refuse(a.ForceFolds, "Agent.ForceFolds: forced folds are for a rehearsal, and must not be trained; leave it out")
	refuse(a.EnvIgnoresSegments, "Agent.EnvIgnoresSegments: a run knows this only of the built-in environments; leave it out")
	refuse(p.Credit.Method == nil && p.Credit.Options != credit.Options{}, "Credit.Method: is missing; for groups, use credit.Chain{Base: credit.BaseRLOO}")
	for i, r := range p.Rewards {
		isTaken := slices.ContainsFunc(p.Rewards[:i], func(earlier reward.Reward) bool { return earlier.Name == r.Name })
		refuse(r.Name == "" || r.Score == nil, fmt.Sprintf("Rewards[%d]: needs Name and Score; reward.Func makes a reward of a function", i))
		refuse(isTaken, fmt.Sprintf("Rewards[%d]: an earlier reward has the name %q too; set its Name", i, r.Name))
	}
	errs = append(errs, CheckSampling(Sampling(a.Sampling)))
	if p.Search != nil {
		errs = append(errs, Under("search", p.Search.Validate()))
	}
	if p.Credit.Method != nil {
		e, _ := Complete(p.Credit)
		errs = append(errs, Under("credit", e.Validate()))
	}
	return errors.Join(errs...)
}

// EngineRewards returns Rewards in the form that the engine takes. The run does not close them.
func (p Parts) EngineRewards() (all []engine.Reward) {
	for i, r := range p.Rewards {
		r.Close = nil
		all = append(all, engine.Reward{Reward: r, Weight: 1, OnError: p.OnError, Section: fmt.Sprintf("reward[%d]", i)})
	}
	return all
}

// DescribeEnv tells the engine what to do if Agent.Env breaks.
func (p Parts) DescribeEnv(s *engine.Source) {
	s.EnvSection = "env"
	s.EnvOnError = p.OnError
	s.EnvInGo = true
	s.EnvDrops = DropsRollouts(p.Agent.Env)
}
