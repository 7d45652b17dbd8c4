package contexts_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// envConfig describes the test environment. The tool `look` returns the text of a page. A
// reply in words is the answer, and its reward is 1 if it contains Want.
type envConfig struct {
	Task        string            `yaml:"task"`
	Want        string            `yaml:"want"`
	Pages       map[string]string `yaml:"-"`
	RoundCalls  int               `yaml:"round_calls"`
	Workspace   bool              `yaml:"workspace"`
	ResultBytes int               `yaml:"-"`
	// Keeps adds the tool `keep`, which stores a text in the workspace.
	Keeps bool `yaml:"keeps"`
	// Words removes the tools.
	Words bool `yaml:"words"`
	// Talk continues after a reply in words, instead of taking it as the answer.
	Talk bool `yaml:"talk"`
	// Spaces replaces the workspaces in memory.
	Spaces env.Workspaces `yaml:"-"`
}

// looked is the state of the test environment: how many pages were read.
type looked struct{ Pages int }

func environment(t testing.TB, c envConfig) *env.ToolEnv[looked] {
	t.Helper()
	if c.Task == "" {
		c.Task = "Find the number."
	}
	spaces := env.NoWorkspaces()
	switch {
	case c.Spaces != nil:
		spaces = c.Spaces
	case c.Workspace:
		var err error
		spaces, err = env.MemoryWorkspaces(env.MemoryConfig{})
		require.NoError(t, err)
	}
	schema := rollout.ToolSchema{
		Name: "look", Description: "Read a page.",
		Parameters: json.RawMessage(`{"type":"object","properties":{"page":{"type":"string"}},"required":["page"]}`),
	}
	look := env.WriteTool(schema, func(_ context.Context, c2 env.Call[looked], a struct{ Page string }) (env.Effect[looked], error) {
		text, ok := c.Pages[a.Page]
		if !ok {
			text = fmt.Sprintf("page %s: nothing here", a.Page)
		}
		return env.Effect[looked]{State: looked{c2.State.Pages + 1}, Result: text}, nil
	})
	offered := []env.Tool[looked]{look}
	switch {
	case c.Words:
		offered = nil
	case c.Keeps:
		offered = append(offered, keep())
	}
	nudge := ""
	if c.Talk {
		nudge = "Go on."
	}
	e, err := env.NewToolEnv(env.ToolConfig[looked]{
		Name: "look", Tools: offered,
		Open: func(context.Context, rollout.Task) (looked, []rollout.Message, error) {
			return looked{}, []rollout.Message{rollout.System("You look things up."), rollout.User(c.Task)}, nil
		},
		Answer: func(_ looked, reply string) float64 {
			if strings.Contains(reply, c.Want) {
				return 1
			}
			return 0
		},
		AnswerEnds: !c.Talk,
		Nudge:      nudge,
		Score:      func(looked) float64 { return 0 },
		Workspaces: spaces,
		Limits:     env.Limits{RoundCalls: c.RoundCalls, ResultBytes: c.ResultBytes},
	})
	require.NoError(t, err)
	return e
}

// keep returns the tool that stores a text.
func keep() env.Tool[looked] {
	schema := rollout.ToolSchema{
		Name: "keep", Description: "Keep a text.",
		Parameters: json.RawMessage(`{"type":"object","properties":{"name":{"type":"string"},"text":{"type":"string"}},"required":["name","text"]}`),
	}
	return env.WriteTool(schema, func(_ context.Context, c env.Call[looked], a struct{ Name, Text string }) (env.Effect[looked], error) {
		return env.Effect[looked]{State: c.State, Result: "kept"}, c.Workspace.(env.Store).Write(a.Name, []byte(a.Text))
	})
}

func look(page string) string {
	return fmt.Sprintf("<tool_call>\n{\"name\": \"look\", \"arguments\": {\"page\": %q}}\n</tool_call>", page)
}

func call(name, arguments string) string {
	return fmt.Sprintf("<tool_call>\n{\"name\": %q, \"arguments\": %s}\n</tool_call>", name, arguments)
}

// playing returns an agent that gives these replies in order.
func playing(t testing.TB, c envConfig, m contexts.Manager, steps int, replies ...string) *agent.Agent {
	t.Helper()
	a, err := agent.New(agent.Config{Policy: scripted.New(scripted.Say(replies...)), Env: environment(t, c), Context: m, MaxSteps: steps, MaxFoldFailures: 1})
	require.NoError(t, err)
	return a
}

func play(t testing.TB, a *agent.Agent) rollout.State {
	t.Helper()
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Run(t.Context(), s)
	require.NoError(t, err)
	return s
}

// failing gives the replies in order, and returns err once, at the call with that number.
func failing(err error, at int64, replies ...string) scripted.Script {
	say := scripted.Say(replies...)
	return func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		if c.N == at {
			return nil, err
		}
		if c.N > at {
			c.N--
		}
		return say(ctx, c)
	}
}
