package gradients

import (
	"context"
	"encoding/json"
	"strconv"

	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// referee is the environment of a game. It reads the state from the reply, and only counts the turns.
type referee struct {
	notation notation
	form     form
}

func (referee) Reset(context.Context, rollout.Task) (env.Start, error) {
	return env.Start{Session: env.Session{State: 0}, Messages: []rollout.Message{rollout.User("Play.")}}, nil
}

func (r referee) Step(_ context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	t := &rollout.Transition{Action: a}
	answer := rollout.User(".")
	var reply string
	switch a := a.(type) {
	case rollout.Text:
		reply = a.Content
	case rollout.Calls:
		reply = a.Content
		t.ToolCalls = 1
		answer.Role = rollout.RoleTool
		answer.ToolCallID = a.Calls[0].ID
	}
	now := r.notation.stateAfter(scripted.Encode(reply))
	if now.earns != 0 {
		t.Reward = &now.earns
	}
	if !now.over {
		t.Observations = []rollout.Message{answer}
		s.State = s.State.(int) + 1
		return s, t, nil
	}
	t.Done = true
	t.Stop = rollout.StopEnvDone
	t.Outcome = now.reward
	// A rewind goes back to before the last turn.
	t.MistakeTurn = new(s.State.(int))
	return s, t, nil
}

func (r referee) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return r.Step(ctx, s, a)
}

func (r referee) Abilities() env.Abilities {
	a := env.Abilities{Immutable: true, Moves: true, MaxSteps: 32}
	a.Task = func(_ int64, i int) rollout.Task {
		return rollout.Task{ID: rollout.TaskID(strconv.Itoa(i)), Family: "game", Index: i}
	}
	// A rollout that a limit has ended earns 0.
	a.Score = func(context.Context, env.Session) (*float64, error) { return new(0.0), nil }
	a.MistakeTurn = func(context.Context, env.Session) *int { return nil }
	if r.form == callPerMove {
		a.Tools = []rollout.ToolSchema{{Name: "go", Parameters: json.RawMessage(`{"type":"object","properties":{}}`)}}
	}
	return a
}
