package job

import (
	"context"
	"encoding/json"
	"errors"

	contexts "focus/context"
	"focus/internal/batch/rundir"
	"focus/internal/batch/wiring"
	"focus/policy/tinylm"
	"focus/rollout"
)

// ToolsOfRun opens the environment of a run that was written before focus had mixtures, and returns its tools in the
// JSON form that chat templates read.
func ToolsOfRun(ctx context.Context, r *Registry, run rundir.File) (_ json.RawMessage, err error) {
	p, err := Parse(r, rundir.RunName, run.Config, nil)
	if err != nil {
		return nil, err
	}
	l, d := p.newLive(ctx)
	defer func() { err = errors.Join(err, l.Close()) }()
	if err := l.addSource(p, d); err != nil {
		return nil, err
	}
	s := l.Sources[0]
	if _, ok := contexts.AbilitiesOf(s.agent.Context).Options.(contexts.Segments); ok {
		return nil, nil
	}
	if probe := s.Env.Abilities().Probe; probe != nil {
		if err := probe(ctx); err != nil {
			return nil, err
		}
	}
	// An agent cannot be built without a policy, but its tools do not depend on which policy it has.
	model, err := tinylm.NewPolicy(tinylm.PolicyConfig{})
	if err != nil {
		return nil, err
	}
	l.closers.add(model.Close)
	s.agent.Policy = model
	a, err := wiring.NewLoop(s.agent)
	if err != nil {
		return nil, err
	}
	type tool struct {
		Type     string             `json:"type"`
		Function rollout.ToolSchema `json:"function"`
	}
	tools := []tool{}
	for _, t := range a.Tools(rollout.State{}) {
		tools = append(tools, tool{"function", t})
	}
	return json.Marshal(tools)
}
