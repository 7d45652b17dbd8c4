package job

import (
	"slices"

	"focus/internal/batch/engine"
	"focus/internal/batch/tally"
)

// fixedBy returns the reason why the number of concurrent rollouts stays fixed. The result is empty if that number may
// grow with the capacity of the servers.
func (ss Sources) fixedBy(p *Plan) tally.Fixed {
	timed := func(s *Source) bool { return !s.Plan.singleReply() && s.Plan.Config.Agent.GenerateTimeout > 0 }
	switch {
	case p.setsConcurrency:
		return tally.FixedByKey
	case slices.ContainsFunc(ss, (*Source).usesService):
		return tally.FixedByService
	case slices.ContainsFunc(ss, timed):
		// agent.generate_timeout includes the wait for room in the server's cache, and that wait gets longer with more
		// rollouts.
		return tally.FixedByTimeout
	}
	return ""
}

// usesService reports whether the sessions of the source may lie on another machine, whose load and price
// focus cannot see.
func (s *Source) usesService() bool {
	can := s.Env.Abilities()
	if can.Terminal != nil {
		c := s.Plan.Config.Sandbox
		return c.Harbor.Type != "" || len(c.Command) > 0
	}
	return !can.Immutable && !s.inPython()
}

func (s *Source) inPython() bool { return KindOf(&s.Plan.registry.Envs, s.Plan.Config.Env).InPython }

// weight returns what one rollout of the source occupies on this machine: processes of its own, a place in a Python
// worker, or neither.
func (s *Source) weight() engine.Weight {
	program := s.Plan.program()
	switch {
	case s.Env.Abilities().Terminal != nil, program != nil && program.Process:
		return engine.OwnProcesses
	case s.inPython(), program != nil && !s.Plan.HandsOut():
		return engine.InPython
	}
	return engine.Light
}

// growth returns the settings with which the engine raises the number of concurrent rollouts. The result is nil if that
// number is fixed, or if the policy does not report the load of its servers.
func (l *Live) growth() *engine.Growth {
	if !l.Model.Can.HasServers() || l.Sources.fixedBy(l.Plan) != "" {
		return nil
	}
	g := &engine.Growth{Meter: l.newMeter()}
	for _, s := range l.Sources {
		g.Environment = g.Environment || !s.Plan.singleReply()
		g.Weight = max(g.Weight, s.weight())
	}
	return g
}
