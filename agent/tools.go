package agent

import (
	"errors"
	"slices"

	"focus/internal/turn/content"
	"focus/rollout"
)

// This file keeps the tools of a rollout: those that its environment names at the start, and in its steps.

// Tools returns what the model may call in the next turn of a rollout: the tools of the environment, then those of the
// context manager. For a state that has only a Task, it returns those that are known without a reset.
func (a *Agent) Tools(s rollout.State) []rollout.ToolSchema { return a.toolsIn(&s) }

// toolsIn is [Agent.Tools] without a copy of the state.
func (a *Agent) toolsIn(s *rollout.State) []rollout.ToolSchema {
	return a.withManagerTools(&s.Task, s.Tools)
}

// withManagerTools returns the tools of a prompt. named are those that the environment has named, or nil.
func (a *Agent) withManagerTools(task *rollout.Task, named []rollout.ToolSchema) []rollout.ToolSchema {
	switch {
	case named != nil && len(a.manager.tools) == 0:
		return named
	case named != nil:
		return slices.Concat(named, a.manager.tools)
	case a.cfg.RowTools && len(task.Tools) > 0:
		return slices.Concat(task.Tools, a.tools)
	}
	return a.tools
}

// toolsOfEnv is [Agent.withManagerTools] without the tools of the context manager.
func (a *Agent) toolsOfEnv(task *rollout.Task, named []rollout.ToolSchema) []rollout.ToolSchema {
	if named != nil {
		return named
	}
	usual := a.withManagerTools(task, nil)
	return usual[:len(usual)-len(a.manager.tools)]
}

// seedTools returns [rollout.State].SeedTools for the tools that a reset has named.
func (a *Agent) seedTools(task *rollout.Task, named []rollout.ToolSchema) []rollout.ToolSchema {
	if named == nil || content.SameTools(named, a.toolsOfEnv(task, nil)) {
		return nil
	}
	return named
}

// takeTools gives a rollout the tools that the environment has named last in some turns. If they are the present ones,
// the training sequence goes on.
func (a *Agent) takeTools(s *rollout.State, turns ...*rollout.Turn) {
	for _, t := range slices.Backward(turns) {
		if t.Transition == nil || t.Transition.Tools == nil {
			continue
		}
		if named := t.Transition.Tools; !ended(s) && !content.SameTools(named, a.toolsOfEnv(&s.Task, s.Tools)) {
			*s = s.WithTools(named)
		}
		return
	}
}

// hasTools reports whether the parser must read calls. It then does so also in a turn without tools, where a call is
// the model's mistake.
func (a *Agent) hasTools() bool {
	return len(a.tools) > 0 || a.cfg.RowTools || a.envCan.ToolsVary || a.gotTools
}

// readingCalls returns an agent that reads the calls in a rollout whose environment has named tools.
func (a *Agent) readingCalls(s *rollout.State) (*Agent, error) {
	if s.Tools == nil || a.hasTools() {
		return a, nil
	}
	own := new(*a)
	own.gotTools = true
	err := own.chooseParserAgain(s.Task.TemplateKwargs)
	if err == nil && !slices.Contains(own.cfg.Parser.Abilities().Kinds, rollout.ActionToolCalls) {
		err = errors.New("the environment has named tools, but the parser does not read tool calls: name none in the job, and set env.Abilities.ToolsVary in Go")
	}
	if err != nil {
		return a, &SetupError{Task: s.Task.ID, Err: err}
	}
	return own, nil
}

// differsInTools returns an error if a replay has named other tools. It does not rely on the environment's hash, which
// may read only the observations.
func differsInTools(recorded, replayed []rollout.ToolSchema) *ReplayError {
	want, got := textOfTools(recorded), textOfTools(replayed)
	if want == got {
		return nil
	}
	return difference(want, got)
}

func textOfTools(named []rollout.ToolSchema) string {
	if named == nil {
		return "no change of tools"
	}
	return "the tools [" + content.ToolNames(named) + "]"
}
