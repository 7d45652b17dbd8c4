package view

import (
	"html/template"
	"slices"

	"focus/dataset"
)

// lane has the turns of one agent of a rollout.
type lane struct {
	// Agent is empty for the main agent.
	Agent         string
	Turns, Tokens int
	// Shown has those of the turns that the page shows.
	Shown []template.HTML
}

// hasAgents reports whether the rows of a rollout come from more than one agent.
func hasAgents(rows []*dataset.Sample) bool {
	return slices.ContainsFunc(rows, func(s *dataset.Sample) bool { return s.Agent != rows[0].Agent })
}

// Lanes returns the agents side by side, the main one first. It returns nil if there is only one
// agent, or if the page shows another rollout beside this one.
func (p rolloutPage) Lanes() []lane {
	var lanes []lane
	for i := range p.This.Steps {
		st := &p.This.Steps[i]
		at := slices.IndexFunc(lanes, func(l lane) bool { return l.Agent == st.Agent })
		if at < 0 {
			at = len(lanes)
			if st.Agent == "" {
				at = 0
			}
			lanes = slices.Insert(lanes, at, lane{Agent: st.Agent})
		}
		if p.Part.Has(st.Number) {
			lanes[at].Shown = append(lanes[at].Shown, p.Part.Items[st.Number-p.Part.From])
		}
		lanes[at].Turns++
		lanes[at].Tokens += st.Info.N
	}
	if len(lanes) < 2 || p.Beside != nil {
		return nil
	}
	return slices.DeleteFunc(lanes, func(l lane) bool { return l.Shown == nil })
}
