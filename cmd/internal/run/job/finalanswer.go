package job

import (
	"slices"

	"focus/cmd/internal/run/rundir"
	"focus/internal/config"
)

// dropUnreadFinalTurn asks for no final answer if nothing can read it. A right answer there would earn nothing, and
// be trained with the advantage of a failure.
func (s *Source) dropUnreadFinalTurn() {
	if s.ignoresFinalTurn() && !s.Plan.wantsFinalTurn() {
		s.agent.FinalAnswer = new(false)
	}
}

// ignoresFinalTurn reports whether the environment has no use for a final turn. No tool of a Python class runs in
// that turn, and get_reward gets no text. Other environments may read it. A manager, a search, an estimator and
// a reward of weight 0 add nothing to the reward, so they are no reason for the turn.
func (s *Source) ignoresFinalTurn() bool {
	return s.inPython() && !s.Env.Abilities().Moves
}

// wantsFinalTurn reports whether the keys of a source decide on the final turn, or name a part that may read it.
func (p *Plan) wantsFinalTurn() bool {
	c := p.Config
	switch {
	case p.Legacy().AlwaysFinalTurn, c.Agent.FinalAnswer != nil, c.Agent.FinalInstruction != "":
		return true
	case c.Teacher.Given(), c.Value.Given(), c.Player.Given():
		return true
	case c.Tasks.Start.On():
		return true // a solved conversation may end with that turn
	}
	return slices.ContainsFunc(c.Reward, func(s config.Section) bool { return !p.isOutcome(s) && p.shapesRollouts(s) })
}

// addsFinalTurns reports whether the job asks for final answers where an older run has dropped them.
func (ss Sources) addsFinalTurns(r *Registry, run rundir.File) bool {
	old, err := Parse(r, rundir.RunName, AsYAML(run.Config), nil)
	if err != nil {
		return false // then it differs in other keys too
	}
	old.Rules = run.Rules
	return slices.ContainsFunc(ss, func(s *Source) bool {
		dropped := func(p *Plan) bool { return p.Source == s.Plan.Source && !p.wantsFinalTurn() }
		return s.ignoresFinalTurn() && s.Plan.wantsFinalTurn() && slices.ContainsFunc(old.Sources(), dropped)
	})
}
