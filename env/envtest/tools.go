package envtest

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/rollout"
)

// toolLists returns the usual tools of an environment, and the tools before each action of a case.
func toolLists(t *testing.T, e env.Env, c Case) (usual []rollout.ToolSchema, offered [][]rollout.ToolSchema) {
	can, start := e.Abilities(), reset(t, e, c.Task)
	tools := can.ToolsIn(&rollout.State{Task: c.Task, Tools: start.Tools})
	_, views := play(t, e, start.Session, c.Script)
	for _, v := range views {
		offered = append(offered, tools)
		if v.Tools != nil {
			tools = v.Tools
		}
	}
	return can.Tools, offered
}

func checkTools(t *testing.T, e env.Env, c Case) {
	usual, offered := toolLists(t, e, c)
	for _, tools := range append(offered, usual) {
		seen := map[string]bool{}
		for _, s := range tools {
			require.NotEmpty(t, s.Name)
			require.False(t, seen[s.Name], "two tools have the name %s", s.Name)
			seen[s.Name] = true
			require.NotEmpty(t, s.Description, "tool %s", s.Name)
			var parameters struct {
				Type string `json:"type"`
			}
			require.NoError(t, json.Unmarshal(s.Parameters, &parameters), "parameters of %s", s.Name)
			require.Equal(t, "object", parameters.Type, "parameters of %s", s.Name)
		}
	}
}

// checkNotOffered calls, before each action, the tools that only other turns of the episode have.
func checkNotOffered(t *testing.T, e env.Env, c Case) {
	usual, offered := toolLists(t, e, c)
	all := slices.Concat(append(offered, usual)...)
	for i, tools := range offered {
		tried := map[string]bool{}
		for _, tool := range tools {
			tried[tool.Name] = true
		}
		for _, tool := range all {
			if tried[tool.Name] {
				continue
			}
			tried[tool.Name] = true
			s := reset(t, e, c.Task).Session
			for _, a := range c.Script[:i] {
				s, _ = step(t, e, s, a)
			}
			_, tr := step(t, e, s, rollout.Calls{Calls: []rollout.ToolCall{{ID: "c", Name: tool.Name, Arguments: []byte("{}")}}})
			require.Zero(t, tr.ToolCalls, "%s has run after %d actions", tool.Name, i)
			require.NotNil(t, tr.Failure, "the call of %s after %d actions is a mistake", tool.Name, i)
			require.Equal(t, env.CauseUnknownTool, tr.Failure.Cause, "the call of %s after %d actions", tool.Name, i)
		}
	}
}
