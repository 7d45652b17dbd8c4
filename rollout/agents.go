package rollout

import "slices"

// AgentScores has a score for each agent, by its [Conversation].Name. A nil score does not apply to its agent.
// An agent that is not listed gets the score of the whole rollout.
type AgentScores map[string]*float64

// or returns the score of the named agent. An agent that is not listed gets common, the score of the whole rollout.
func (a AgentScores) or(name string, common *float64) *float64 {
	if score, listed := a[name]; listed {
		return score
	}
	return common
}

// AgentName returns what an agent program calls the agent that took the turn, or "" if it has no name.
func (t *Turn) AgentName() string {
	if t.Conversation == nil {
		return ""
	}
	return t.Conversation.Name
}

// AgentNames returns the sorted names of the agents that have a trained turn. Only a program names agents.
func (s State) AgentNames() []string {
	var names []string
	for t := range s.Backward() {
		if name := t.AgentName(); name != "" && t.Unused() == "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// HasAgentScores reports whether a reward that counts has given agents their own scores.
func (s State) HasAgentScores() bool {
	if s.Judged() {
		return slices.ContainsFunc(s.Parts, func(p Part) bool { return p.Agents != nil && !p.Uncounted })
	}
	return s.Settled != nil && s.Settled.Agents != nil
}

// ScoredAs returns the rollout with one agent's scores in place of the scores of the whole rollout.
func (s State) ScoredAs(name string) State {
	if s.Settled != nil {
		settled := *s.Settled
		settled.Outcome = settled.Agents.or(name, settled.Outcome)
		s.Settled = &settled
	}
	s.Parts = slices.Clone(s.Parts)
	for i, p := range s.Parts {
		s.Parts[i].Value = p.Agents.or(name, p.Value)
	}
	return s
}
