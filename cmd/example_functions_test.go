package cmd_test

import (
	"context"
	"fmt"
	"io"

	"focus/agent"
	"focus/cmd"
	"focus/dataset"
	"focus/env/calculator"
	"focus/env/reward"
	"focus/policy/scripted"
	"focus/search"
)

// A reward is one function. Its values are added to those of the environment here.
func ExampleJob_rewards() {
	defer inEmptyFolder()()
	short := reward.Func("short", func(_ context.Context, s reward.Sample) (float64, error) {
		return 1 / float64(len(s.Answer())), nil
	})
	must(cmd.Job{
		Agent:   agent.Config{Policy: scripted.New(scripted.Say("Hmm.")), Env: must(calculator.New(calculator.Config{})), MaxSteps: 1, FinalAnswer: new(false)},
		Search:  search.Group{Size: 1},
		Rewards: []reward.Reward{reward.Env(), short},
		Keys:    "tasks: {count: 1}",
		Log:     io.Discard,
	}.Run(context.Background(), "run"))

	for e, err := range must(dataset.Read("run")).Episodes() {
		fmt.Println(e.Answer, *e.Rewards["env"], *e.Rewards["short"], err)
	}
	// Output: Hmm. 0 0.25 <nil>
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
