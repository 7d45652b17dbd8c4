package dataset

import "encoding/json"

// SolvedAbove returns the reward above which a rollout of the run is a success: `search.solved_above` of its
// job, or the default of that key.
func (m Metadata) SolvedAbove() float64 {
	keys := struct {
		Above float64 `json:"solved_above"`
	}{0.5}
	_ = json.Unmarshal(m.StrategyParams, &keys) // ignore the error: a run without these keys has the default
	return keys.Above
}

// Success reports whether the rollout's reward is above [Metadata.SolvedAbove].
func (e *Entry) Success() bool { return e.success }

// solvedAbove returns the reward above which a rollout of this run is a success.
func (p *Part) solvedAbove() float64 {
	if p.Pair.Samples == nil {
		return p.at.Nodes.Metadata.SolvedAbove()
	}
	return p.at.Samples.Metadata.SolvedAbove()
}

// markSuccesses computes [Entry.Success] for all rollouts of the part, because the cached index does not store it.
func (p *Part) markSuccesses() {
	above := p.solvedAbove()
	for i := range p.Rollouts {
		e := &p.Rollouts[i]
		e.success = e.IsAbove(above)
	}
}
