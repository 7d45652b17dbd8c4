package job

import (
	"slices"

	"focus/internal/config"
)

// This file decides which rewards are observers: rewards of weight 0, which are only recorded. A job with an observer
// plays and scores as it does without it.

// weightedKeys is implemented by the configuration of a reward that has the key `weight`.
type weightedKeys interface{ HasWeight() bool }

// hasWeight reports whether a reward adds to the total reward of a rollout. A reward of weight 0 does not, and is only
// recorded.
func (p *Plan) hasWeight(reward config.Section) bool {
	keys, ok := p.registry.Rewards.Keys(reward).(weightedKeys)
	return !ok || keys.HasWeight()
}

// isUncounted reports whether a reward of the source is only recorded, and has no effect on whether and how a rollout
// is scored.
func (s *Source) isUncounted(reward config.Section) bool {
	return !s.Plan.hasWeight(reward) && s.isScoredWithoutObservers()
}

// isScoredWithoutObservers reports whether anything would score a rollout if the rewards of weight 0 were removed. If
// nothing would, as in a job that only collects replies, those rewards count, and give each rollout the reward 0.
func (s *Source) isScoredWithoutObservers() bool {
	p := s.Plan
	switch program := p.program(); {
	case slices.ContainsFunc(p.Config.Reward, p.hasWeight):
		return true
	case slices.ContainsFunc(p.Config.Reward, p.isOutcome):
		return false // the job says that the environment's reward does not count
	case program != nil && !program.Process:
		return true // an agent program that is a function returns its reward
	}
	return !s.Env.Abilities().Unscored
}

// isOutcome reports whether a reward is the one that the environment or the program gives.
func (p *Plan) isOutcome(reward config.Section) bool {
	return KindOf(&p.registry.Rewards, reward).IsOutcome
}

// withoutObserverLimits removes the default of agent.max_tokens that a reward of weight 0 asks for, because longer
// replies would change the other rewards. The default stays if the source has no environment, no agent program and no
// reward with a weight.
func (p *Plan) withoutObserverLimits(reward config.Section, n Needs) Needs {
	hasOthers := p.Config.hasEnv() || p.hasProgram() || slices.ContainsFunc(p.Config.Reward, p.hasWeight)
	if hasOthers && !p.hasWeight(reward) {
		n.MaxTokens = 0
	}
	return n
}
