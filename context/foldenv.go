package contexts

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"focus/env"
	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// foldState is the state of a fold's environment.
type foldState struct {
	// Stored has the names of the stored texts, in order.
	Stored []string
	// Nudged is true after the model was reminded to store something.
	Nudged bool
	// Final is true when the next reply ends the fold, whatever it contains.
	Final bool
}

// foldEnv is the environment of a fold. It offers tools for the workspace if there is
// one. A reply in words ends the fold. A fold has no score.
type foldEnv struct {
	*env.ToolEnv[foldState]
	// nudge reminds the model once to store something before the fold ends.
	nudge bool
	// shown are the tools in the prompt of a fold in place. Those of the task do not run.
	shown []rollout.ToolSchema
}

// Abilities has the tools that the prompt shows.
func (w foldEnv) Abilities() env.Abilities {
	can := w.ToolEnv.Abilities()
	if len(w.shown) > 0 {
		can.Tools = w.shown
	}
	return can
}

// isTaskCall reports whether the prompt shows the tool of a call, and the fold does not have it.
func (w foldEnv) isTaskCall(c rollout.ToolCall) bool {
	isCalled := func(t rollout.ToolSchema) bool { return t.Name == c.Name }
	return slices.ContainsFunc(w.shown, isCalled) && !slices.ContainsFunc(w.ToolEnv.Abilities().Tools, isCalled)
}

// Step runs tool calls. It accepts a reply in words as the notes.
func (w foldEnv) Step(ctx context.Context, at env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	ep := at.State.(env.Episode[foldState])
	if ep.State.Final {
		return w.Finish(ctx, at, a)
	}
	if calls, _ := a.(rollout.Calls); slices.ContainsFunc(calls.Calls, w.isTaskCall) {
		tr := &rollout.Transition{Action: a}
		for _, c := range calls.Calls {
			tr.Observations = append(tr.Observations, rollout.ToolResult(c, notRunInFold))
		}
		return at, tr, nil
	}
	if _, words := a.(rollout.Text); !words {
		return w.ToolEnv.Step(ctx, at, a)
	}
	if w.nudge && len(ep.State.Stored) == 0 && !ep.State.Nudged {
		ep.State.Nudged = true
		at.State = ep
		return at, &rollout.Transition{Action: a, Observations: []rollout.Message{rollout.User(storeNudge)}}, nil
	}
	return w.Finish(ctx, at, a)
}

// Finish ends the fold. The manager checks the notes afterwards.
func (w foldEnv) Finish(_ context.Context, at env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return at, &rollout.Transition{Action: a, Done: true, Stop: rollout.StopAnswered}, nil
}

// storeTools returns the environment of a fold with a workspace.
func storeTools() *env.ToolEnv[foldState] {
	return foldTools(
		env.WriteTool(rollout.ToolSchema{
			Name: "store", Description: "Put a text into the workspace under a name, in place of what is there.",
			Parameters: json.RawMessage(`{"type":"object","properties":{"name":{"type":"string"},"text":{"type":"string"}},"required":["name","text"],"additionalProperties":false}`),
		}, storeText),
		env.ReadTool(rollout.ToolSchema{
			Name: foldnotes.RecallTool, Description: "Read the text stored under a name.",
			Parameters: json.RawMessage(`{"type":"object","properties":{"name":{"type":"string"}},"required":["name"],"additionalProperties":false}`),
		}, recallText),
		env.ReadTool(rollout.ToolSchema{
			Name: "stored", Description: "List the names in the workspace.",
			Parameters: json.RawMessage(`{"type":"object","properties":{},"additionalProperties":false}`),
		}, listStored),
	)
}

// foldTools returns the environment of a fold.
func foldTools(tools ...env.Tool[foldState]) *env.ToolEnv[foldState] {
	open := func(context.Context, rollout.Task) (foldState, []rollout.Message, error) {
		return foldState{}, nil, nil
	}
	e, err := env.NewToolEnv(env.ToolConfig[foldState]{Name: "fold", Open: open, Tools: tools})
	if err != nil {
		panic(err) // impossible: the tools are constants
	}
	return e
}

type storeArguments struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

type nameArguments struct {
	Name string `json:"name"`
}

func storeText(_ context.Context, c env.Call[foldState], a storeArguments) (env.Effect[foldState], error) {
	s, ok := c.Workspace.(env.Store)
	if !ok {
		return env.Effect[foldState]{}, errNoStore
	}
	if err := s.Write(a.Name, []byte(a.Text)); err != nil {
		return env.Effect[foldState]{}, err
	}
	next := c.State
	if !slices.Contains(next.Stored, a.Name) {
		next.Stored = append(slices.Clip(next.Stored), a.Name)
	}
	return env.Effect[foldState]{State: next, Result: "stored"}, nil
}

func recallText(_ context.Context, c env.Call[foldState], a nameArguments) (string, error) {
	s, ok := c.Workspace.(env.Store)
	if !ok {
		return "", errNoStore
	}
	b, err := s.Read(a.Name)
	return string(b), err
}

func listStored(_ context.Context, c env.Call[foldState], _ struct{}) (string, error) {
	s, ok := c.Workspace.(env.Store)
	if !ok {
		return "", errNoStore
	}
	names, err := s.List()
	if len(names) == 0 && err == nil {
		return "nothing is stored", nil
	}
	return strings.Join(names, "\n"), err
}
