package reward

import (
	"encoding/json"

	"focus/internal/turn/scoring"
	"focus/rollout"
)

// agentsOf returns the messages of each agent in the form that a reward service gets, or nil if the rollout has no
// agent program.
func agentsOf(s Sample) map[string][]message {
	if s.Agents == nil {
		return nil
	}
	all := map[string][]message{}
	for name, messages := range s.Agents {
		all[name] = whole(messages)
	}
	return all
}

// readProgramScore reads a reward service's score for the rollout of an agent program. Unlike [readScore], it also
// reads a score for each agent.
func readProgramScore(raw json.RawMessage, read func(json.RawMessage) Score) Score {
	var keys, agents map[string]json.RawMessage
	// If the key for the agents' scores holds no object, it is only extra information about the score, like any other
	// key.
	if json.Unmarshal(raw, &keys) != nil || json.Unmarshal(keys[scoring.AgentsKey], &agents) != nil || agents == nil {
		return read(raw)
	}
	delete(keys, scoring.AgentsKey)
	if keys["score"] == nil {
		// Python's rewards may give their value under "reward" in place of "score". A missing value is written as null.
		keys["score"] = keys["reward"]
		delete(keys, "reward")
	}
	s := read(object(keys))
	if s.Failure != nil {
		return s
	}
	s.Agents = rollout.AgentScores{}
	for name, value := range agents {
		own := read(value)
		if own.Failure != nil {
			return own
		}
		s.Agents[name] = own.Value
	}
	return s
}
