package job

import (
	"slices"

	"focus/internal/batch/rundir"
	"focus/internal/config"
)

// dropUnreadFinalTurn switches off the extra turn for a final answer if no part of the job can read that answer. A
// right answer in that turn would earn nothing, and would be trained with the advantage of a failure.
func (s *Source) dropUnreadFinalTurn() {
	if s.ignoresFinalTurn() && !s.Plan.wantsFinalTurn() {
		s.agent.FinalAnswer = new(false)
	}
}

// ignoresFinalTurn reports whether the environment has no use for the extra turn that asks for a final answer. That
// holds for a Python class with tools: no tool runs in that turn, and get_reward gets no text. Other environments may
// read the answer. A context manager, a search, an estimator and a reward of weight 0 add nothing to the reward, so
// they are no reason for the turn.
func (s *Source) ignoresFinalTurn() bool {
	return s.inPython() && !s.Env.Abilities().Moves
}

// wantsFinalTurn reports whether the job's keys decide on the extra turn for a final answer, or name a part that may
// read that answer.
func (p *Plan) wantsFinalTurn() bool {
	c := p.Config
	switch {
	case c.Agent.FinalAnswer != nil, c.Agent.FinalInstruction != "":
		return true
	case c.Teacher.Given(), c.Value.Given(), c.Player.Given():
		return true
	case c.Tasks.Start.On():
		return true // a solved conversation may end with that turn
	}
	return slices.ContainsFunc(c.Reward, func(s config.Section) bool { return !p.isOutcome(s) && p.hasWeight(s) })
}

// addsFinalTurns reports whether a source of the job asks for a final answer, although the same source of a reused run
// did not.
func (ss Sources) addsFinalTurns(r *Registry, run rundir.File) bool {
	old, err := Parse(r, rundir.RunName, run.Config, nil)
	if err != nil {
		return false // a stored job that cannot be parsed differs in other keys too
	}
	return slices.ContainsFunc(ss, func(s *Source) bool {
		dropped := func(p *Plan) bool { return p.Source == s.Plan.Source && !p.wantsFinalTurn() }
		return s.ignoresFinalTurn() && s.Plan.wantsFinalTurn() && slices.ContainsFunc(old.Sources(), dropped)
	})
}
