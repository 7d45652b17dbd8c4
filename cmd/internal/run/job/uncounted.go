package job

import (
	"slices"

	"focus/cmd/internal/run/rundir"
	"focus/internal/config"
)

// This file decides which rewards only observe. A job with such a reward plays and scores as it does without it.

// weighted is the keys of a reward.
type weighted interface{ HasWeight() bool }

// onlyObserves reports whether a reward has the weight 0, and the run is new enough to treat it as an observer.
func (p *Plan) onlyObserves(reward config.Section) bool {
	keys, ok := p.registry.Rewards.Keys(reward).(weighted)
	return ok && !keys.HasWeight() && p.Rules >= rundir.RulesOfPlainLoops
}

// isScoredWithoutObservers reports whether anything would score a rollout if the observers were removed. If nothing
// would, as in a job that only collects replies, they count and give the reward 0.
func (s *Source) isScoredWithoutObservers() bool {
	p := s.Plan
	counts := func(r config.Section) bool { return !p.onlyObserves(r) }
	switch program := p.program(); {
	case slices.ContainsFunc(p.Config.Reward, counts):
		return true
	case slices.ContainsFunc(p.Config.Reward, p.isOutcome):
		return false // the job says that the environment's reward does not count
	case program != nil && !program.Process:
		return true // a function returns its reward
	}
	return !s.Env.Abilities().Unscored
}

// isOutcome reports whether a reward is the one that the environment or the program gives.
func (p *Plan) isOutcome(reward config.Section) bool {
	return KindOf(&p.registry.Rewards, reward).IsOutcome
}

// asNeeded drops the limits that an observer asks for, because longer replies would change the other rewards.
func (p *Plan) asNeeded(reward config.Section, n Needs) Needs {
	if p.onlyObserves(reward) {
		n.MaxTokens = 0
	}
	return n
}
