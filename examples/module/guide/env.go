package main

import (
	"context"

	"focus/env"
	"focus/rollout"
)

var (
	ids       = map[string]string{"Ada": "Ada=17", "Ugo": "Ugo=42"}
	documents = map[int]string{
		17: "Ada\nboss=Ugo\npet=cat\ncoach=Ugo\nfood=rice\n# 3 edits",
		42: "Ugo\nboss=Ada\npet=owl\ncoach=Ada\nfood=soup\n# 1 edit",
	}
)

// call has the state of one rollout, which here is the right answer.
type call = env.Call[string]

func find(_ context.Context, _ call, a struct {
	Query string `json:"query"`
}) (string, error) {
	if id, ok := ids[a.Query]; ok {
		return id, nil
	}
	return "no name matches", nil
}

func read(_ context.Context, _ call, a struct {
	ID int `json:"id"`
}) (string, error) {
	if text, ok := documents[a.ID]; ok {
		return text, nil
	}
	return "no such note", nil
}

func submit(_ context.Context, c call, a struct {
	Answer string `json:"answer"`
}) (env.Effect[string], error) {
	score := 0.0
	if a.Answer == c.State {
		score = 1
	}
	return env.Effect[string]{State: c.State, Outcome: &score, Done: true}, nil
}

func newLookup() (env.Env, error) {
	return env.NewToolEnv(env.ToolConfig[string]{
		Open: func(_ context.Context, task rollout.Task) (string, []rollout.Message, error) {
			truth, err := env.TruthOf[string](task)
			return truth, nil, err // the model sees the prompt of the row
		},
		Tools: []env.Tool[string]{
			env.NewTool("search", "Find note ids by name.", find),
			env.NewTool("read", "Read a note.", read),
			env.NewTool("submit", "Give the answer.", submit),
		},
		Score: func(string) float64 { return 0 }, // for a rollout that never submits
	})
}
