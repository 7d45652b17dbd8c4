package job

import (
	"slices"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/tally"
)

// fixedBy returns why the concurrency does not grow with the servers, or "".
func (ss Sources) fixedBy(p *Plan) tally.Fixed {
	timed := func(s *Source) bool { return !s.Plan.singleReply() && s.Plan.Config.Agent.GenerateTimeout > 0 }
	switch {
	case p.setsConcurrency:
		return tally.FixedByKey
	case slices.ContainsFunc(ss, (*Source).usesService):
		return tally.FixedByService
	case slices.ContainsFunc(ss, timed):
		// That time includes the wait for room in a cache, which gets longer with more rollouts.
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

// weight returns what a rollout of the source has on this machine.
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

// growth says how the concurrency grows. It is nil if the concurrency is fixed, or the policy reports on no servers.
func (l *Live) growth() *engine.Growth {
	if l.Model.Can.Servers == nil || l.Sources.fixedBy(l.Plan) != "" {
		return nil
	}
	g := &engine.Growth{Meter: l.newMeter()}
	for _, s := range l.Sources {
		g.Environment = g.Environment || !s.Plan.singleReply()
		g.Weight = max(g.Weight, s.weight())
	}
	return g
}
