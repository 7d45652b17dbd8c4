package scoring

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"focus/rollout"
)

// AgentsKey is the key beside a score.
const AgentsKey = "agents"

// CauseAgentMissing is the cause of a rollout in which an agent has no score.
const CauseAgentMissing = "agent_without_score"

// OfRollout returns the score of the whole rollout. common is the one that the reward gave, and may be nil.
func OfRollout(s rollout.State, common *float64, scores rollout.AgentScores) (*float64, *rollout.Failure) {
	if scores == nil || common != nil {
		return common, nil
	}
	sum, count := 0.0, 0
	for _, name := range s.AgentNames() {
		score, listed := scores[name]
		if !listed {
			// The reward has forgotten an agent, or spells it differently. That is no mistake of the model, so
			// `on_error: zero` must not make it a 0.
			return nil, &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: CauseAgentMissing, Detail: fmt.Sprintf(
				"the agent %q has no score: `agents` has %q. Add it there, with None if it is not to be trained, or give the rollout a score too. "+
					"An agent is named by its header X-Focus-Agent, or else by its model name", name, slices.Sorted(maps.Keys(scores)))}
		}
		if score != nil {
			sum += *score
			count++
		}
	}
	if count == 0 {
		return nil, nil
	}
	return new(sum / float64(count)), nil
}

// CheckAgents returns an error if a score, times a weight, is too large for an advantage or is no number.
func CheckAgents(scores rollout.AgentScores, weight float64) error {
	for _, name := range slices.Sorted(maps.Keys(scores)) {
		if score := scores[name]; score != nil && !(math.Abs(*score*weight) <= rollout.MaxReward) {
			return fmt.Errorf("the score %g of the agent %q is not from %g to %g", *score, name, -rollout.MaxReward, rollout.MaxReward)
		}
	}
	return nil
}

// UnmatchedAgents returns the names that may be misspelled: those without a turn in the rollout, if another agent has
// no score of its own. With {"X": 1} for the agent x, the score of the rollout would take its place unseen.
func UnmatchedAgents(s rollout.State, scores rollout.AgentScores) []string {
	if scores == nil {
		return nil
	}
	present := s.AgentNames()
	isUnlisted := func(name string) bool {
		_, listed := scores[name]
		return !listed
	}
	if !slices.ContainsFunc(present, isUnlisted) {
		return nil
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(scores)), func(name string) bool { return slices.Contains(present, name) })
}
