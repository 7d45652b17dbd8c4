package batch_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"

	"focus/agent"
	"focus/agent/batch"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

func ExampleJob_Run() {
	dir := must(os.MkdirTemp("", "run"))
	defer func() { _ = os.RemoveAll(dir) }()

	job := batch.Job{
		Agent: agent.Config{
			Policy: scripted.New(scripted.Say(`<tool_call>{"name": "submit", "arguments": {"answer": 2}}</tool_call>`)),
			Env:    must(calculator.New(calculator.Config{})),
		},
		Search: search.Group{Size: 4},
		Count:  3,
		Log:    io.Discard, // a script always guesses the same, which is worth a warning
	}
	report := must(job.Run(context.Background(), dir))
	fmt.Println(report.State, "with", report.Rollouts, "rollouts in", report.Groups, "groups")
	// Output: complete with 12 rollouts in 3 groups
}

func ExampleJob_Play() {
	exact := reward.Func("exact", func(_ context.Context, s reward.Sample) (float64, error) {
		if s.Answer() == s.Truth() {
			return 1, nil
		}
		return 0, nil
	})
	job := batch.Job{
		Agent:   agent.Config{Policy: scripted.New(scripted.Say("4"))},
		Search:  search.Group{Size: 2},
		Rewards: []reward.Reward{exact},
		Tasks:   []rollout.Task{{ID: "sum", Messages: []rollout.Message{rollout.User("What is 2 + 2?")}, Truth: []byte(`"4"`)}},
	}
	err := job.Play(context.Background(), batch.SinkFunc(func(g batch.Group) error {
		for _, s := range g.Rows.Samples {
			fmt.Println("task", g.Task.ID, "has the reward", *s.Reward)
		}
		return nil
	}))
	if err != nil {
		log.Fatal(err)
	}
	// Output:
	// task sum has the reward 1
	// task sum has the reward 1
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
