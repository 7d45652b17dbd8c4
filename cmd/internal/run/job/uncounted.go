package job

import (
	"slices"

	"focus/internal/config"
)

// This file decides which rewards only observe. A job with such a reward plays and scores as it does without it.

// weighted is the keys of a reward.
type weighted interface{ HasWeight() bool }

// hasWeight reports whether a reward adds to the sum. The others are observers.
func (p *Plan) hasWeight(reward config.Section) bool {
	keys, ok := p.registry.Rewards.Keys(reward).(weighted)
	return !ok || keys.HasWeight()
}

// shapesRollouts reports whether a reward may ask for a final answer or for longer replies. An observer may not, except
// in a run of an earlier release and in one that reuses its replies.
func (p *Plan) shapesRollouts(reward config.Section) bool {
	return p.hasWeight(reward) || p.Legacy().ObserversShapeRollouts
}

// isUncounted reports whether a reward of s stays out of the scores. A new run scores reused replies by the present rules.
func (s *Source) isUncounted(reward config.Section) bool {
	return !s.Plan.hasWeight(reward) && !s.Plan.Legacy().ObserversCount && s.isScoredWithoutObservers()
}

// isScoredWithoutObservers reports whether anything would score a rollout if the observers were removed. If nothing
// would, as in a job that only collects replies, they count and give the reward 0.
func (s *Source) isScoredWithoutObservers() bool {
	p := s.Plan
	switch program := p.program(); {
	case slices.ContainsFunc(p.Config.Reward, p.hasWeight):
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
	hasOthers := p.Config.hasEnv() || p.hasProgram() || slices.ContainsFunc(p.Config.Reward, p.hasWeight)
	if hasOthers && !p.shapesRollouts(reward) {
		n.MaxTokens = 0
	}
	return n
}
