package env_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"focus/env"
	"focus/rollout"
)

// A tool changes nothing here, and the reply without a call is the answer.
func Example() {
	add := env.NewTool("add", "Add two numbers.", func(_ context.Context, _ env.Call[string], a struct{ X, Y int }) (string, error) {
		return strconv.Itoa(a.X + a.Y), nil
	})
	sums := must(env.NewToolEnv(env.ToolConfig[string]{
		Tools: []env.Tool[string]{add},
		Open: func(_ context.Context, task rollout.Task) (string, []rollout.Message, error) {
			truth, err := env.TruthOf[string](task)
			return truth, nil, err
		},
		AnswerEnds: true,
		Answer: func(truth, reply string) float64 {
			if reply == truth {
				return 1
			}
			return 0
		},
		Score: func(string) float64 { return 0 },
	}))

	// An agent makes these calls.
	ctx := context.Background()
	task := rollout.Task{Messages: []rollout.Message{rollout.User("2+3?")}, Truth: json.RawMessage(`"5"`)}
	start := must(sums.Reset(ctx, task))
	fmt.Println(start.Messages[0].Content)
	fmt.Println(stepOnce(sums, start.Session, oneCall("add", `{"X": 2, "Y": 3}`)).Observations[0].Content)
	fmt.Println("answered:", *stepOnce(sums, start.Session, rollout.Text{Content: "5"}).Outcome)
	fmt.Println("no answer:", *must(sums.Score(ctx, start.Session)))
	// Output:
	// 2+3?
	// 5
	// answered: 1
	// no answer: 0
}

// Tags give the names and the descriptions that the model sees.
func ExampleNewTool() {
	type arguments struct {
		Query string `json:"query" jsonschema:"The words to look for."`
		Limit int    `json:"limit,omitempty"`
	}
	find := env.NewTool("find", "Search the notes.", func(_ context.Context, _ env.Call[struct{}], a arguments) (string, error) {
		return "", env.Refuse("no note has %q", a.Query)
	})
	fmt.Println(string(find.Schema.Parameters))
	// Output:
	// {"type":"object","properties":{"query":{"type":"string","description":"The words to look for."},"limit":{"type":"integer"}},"required":["query"],"additionalProperties":false}
}

// A game in plain text: the model must say three words, one in each reply.
func ExampleToolConfig_reply() {
	game := must(env.NewToolEnv(env.ToolConfig[int]{
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 3, []rollout.Message{rollout.User("Say a word.")}, nil
		},
		Reply: func(_ context.Context, c env.Call[int], reply string) (env.Effect[int], error) {
			left := c.State - 1
			if left == 0 {
				return env.Effect[int]{Outcome: new(1.0), Done: true}, nil
			}
			return env.Effect[int]{State: left, Result: fmt.Sprintf("%d more after %s.", left, reply)}, nil
		},
		Score: func(int) float64 { return 0 },
	}))
	start := must(game.Reset(context.Background(), rollout.Task{}))
	fmt.Println(stepOnce(game, start.Session, rollout.Text{Content: "apple"}).Observations[0].Content)
	// Output: 2 more after apple.
}

func ExampleMetaOf() {
	type row struct{ Level int }
	fmt.Println(env.MetaOf[row](rollout.Task{Meta: json.RawMessage(`{"level": 2}`)}))
	fmt.Println(env.MetaOf[row](rollout.Task{}))
	// Output:
	// {2} <nil>
	// {0} its row lacks "Level"
}

func ExampleTruthOf() {
	fmt.Println(env.TruthOf[[]int](rollout.Task{Truth: json.RawMessage(`[2, 3]`)}))
	// Output: [2 3] <nil>
}

// A tool with a handwritten schema ends the episode: guess a number.
func ExampleNewToolEnv() {
	type guess struct{ secret int }
	type arguments struct {
		N int `json:"n"`
	}
	try := env.WriteTool(rollout.ToolSchema{
		Name: "try", Description: "Guess the number.",
		Parameters: json.RawMessage(`{"type":"object","properties":{"n":{"type":"integer","minimum":0}},"required":["n"]}`),
	}, func(_ context.Context, c env.Call[guess], a arguments) (env.Effect[guess], error) {
		if a.N != c.State.secret {
			return env.Effect[guess]{State: c.State, Result: "no"}, nil
		}
		one := 1.0
		return env.Effect[guess]{State: c.State, Result: "yes", Outcome: &one, Done: true}, nil
	})
	e, err := env.NewToolEnv(env.ToolConfig[guess]{
		Name: "guess", Tools: []env.Tool[guess]{try},
		Open: func(_ context.Context, task rollout.Task) (guess, []rollout.Message, error) {
			return guess{int(task.Seed)}, []rollout.Message{rollout.User("Guess.")}, nil
		},
		Score: func(guess) float64 { return 0 },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	start, err := e.Reset(ctx, rollout.Task{ID: "g", Seed: 7})
	if err != nil {
		fmt.Println(err)
		return
	}
	s := start.Session
	for _, arguments := range []string{`{"n":-1}`, `{"n":3}`, `{"n":7}`} {
		var tr *rollout.Transition
		s, tr, err = e.Step(ctx, s, rollout.Calls{Calls: []rollout.ToolCall{{Name: "try", Arguments: json.RawMessage(arguments)}}})
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(tr.Observations[0].Content, tr.Done)
	}
	// Output:
	// error: try: n: minimum: got -1, want 0 false
	// no false
	// yes true
}

func oneCall(name, arguments string) rollout.Action {
	return rollout.Calls{Calls: []rollout.ToolCall{{Name: name, Arguments: json.RawMessage(arguments)}}}
}

func stepOnce(e env.Env, s env.Session, a rollout.Action) *rollout.Transition {
	_, tr, err := e.Step(context.Background(), s, a)
	return must(tr, err)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
