package agent_test

import (
	"context"
	"fmt"

	"focus/agent"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// Score compares two answers that the policy has not sampled.
func ExampleAgent_Score() {
	question := []rollout.Message{rollout.User("What is 3 + 4?")}
	quiz, err := env.NewToolEnv(env.ToolConfig[int]{
		Name: "quiz",
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 0, question, nil },
	})
	if err != nil {
		panic(err)
	}
	a, err := agent.New(agent.Config{Policy: scripted.New(nil), Env: quiz})
	if err != nil {
		panic(err)
	}
	scores, err := a.Score(context.Background(), rollout.Task{ID: "t"},
		rollout.ScoreRequest{Messages: question, Begin: "It is ", Text: "7"},
		rollout.ScoreRequest{Messages: question, Begin: "It is ", Text: "12"})
	if err != nil {
		panic(err)
	}
	for _, s := range scores {
		fmt.Println(s.IDs, s.Logprobs)
	}
	// Output:
	// [55] [-1]
	// [49 50] [-0.25 -0.375]
}
