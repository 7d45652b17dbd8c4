package agent_test

import (
	"context"
	"fmt"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

func orPanic[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// quiz gives 1 for the answer "5".
func quiz() env.Env {
	return orPanic(env.NewToolEnv(env.ToolConfig[string]{
		Name: "quiz",
		Open: func(context.Context, rollout.Task) (string, []rollout.Message, error) {
			return "5", []rollout.Message{rollout.User("2+3?")}, nil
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
}

// One rollout, from the start of its task to its reward.
func ExampleAgent_Run() {
	ctx := context.Background()
	a := orPanic(agent.New(agent.Config{Policy: scripted.New(scripted.Say("5")), Env: quiz()}))
	s := orPanic(a.Start(ctx, rollout.Task{ID: "sum"}, "0"))
	s = orPanic(a.Run(ctx, s))
	reward, scored := s.Reward()
	fmt.Println(s.Last().Reply.Content, s.Reason(), reward, scored)
	// Output: 5 answered 1 true
}

// New refuses parts that cannot work together, before any rollout begins.
func ExampleNew() {
	neverCompacts := contexts.AppendOnly{Trigger: contexts.PromptTokens{Max: 4096}}
	_, err := agent.New(agent.Config{Policy: scripted.New(scripted.Say("5")), Env: quiz(), Context: neverCompacts})
	fmt.Println(err)
	// Output: agent: the context manager contexts.AppendOnly has a trigger but no Compact method
}

// Two branches continue one checkpoint, which does not change.
func ExampleAgent_Play() {
	ctx := context.Background()
	task := rollout.Task{ID: "sum"}
	a := orPanic(agent.New(agent.Config{Policy: scripted.New(scripted.Say("4", "5")), Env: quiz()}))
	root := orPanic(a.Start(ctx, task, "root"))
	for _, branch := range []string{"a", "b"} {
		path := orPanic(a.Play(ctx, agent.Expansion{Task: task, From: &root, Branch: branch}))
		end := path[len(path)-1].State
		reward, _ := end.Reward()
		fmt.Println(end.Branch, end.Last().Reply.Content, reward)
	}
	fmt.Println("turns of the root:", root.Len())
	// Output:
	// a 4 0
	// b 5 1
	// turns of the root: 0
}
