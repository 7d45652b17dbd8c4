package dataset_test

import (
	"fmt"
	"os"

	"focus/dataset"
	"focus/rollout"
)

// Write, verify and read a rollout with one turn.
func Example() {
	dir, err := os.MkdirTemp("", "run")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)

	one := 1.0
	turn := rollout.NewTurn(rollout.NewTokens(1, 2, 3), rollout.Completion{
		Tokens: []rollout.TokenID{4, 5}, Logprobs: []float32{-0.5, -0.25}, Finish: rollout.FinishStop, Exact: true,
	})
	turn.Transition = &rollout.Transition{Done: true, Stop: rollout.StopAnswered, Outcome: &one}
	task := rollout.Task{ID: "1+1"}
	leaf := rollout.NewState(task, nil, nil, nil).WithTurn(turn)

	w, err := dataset.Create(dataset.Config{Dir: dir, Metadata: dataset.Metadata{RunID: "example"}})
	if err != nil {
		panic(err)
	}
	rows, err := dataset.Build(dataset.Tree{ID: "t", Group: "g", Task: task, Nodes: []dataset.Checkpoint{
		{Parent: dataset.NoParent}, {Parent: 0, State: leaf, Rollout: "r"},
	}})
	if err != nil {
		panic(err)
	}
	if err := w.Write(rows); err != nil {
		panic(err)
	}
	if err := w.Close(); err != nil {
		panic(err)
	}

	report, err := dataset.Verify(dir)
	if err != nil {
		panic(err)
	}
	fmt.Println(report.OK(), report.Samples, report.LossTokens)
	run, err := dataset.Read(dir)
	if err != nil {
		panic(err)
	}
	for s, err := range run.Samples() {
		if err != nil {
			panic(err)
		}
		fmt.Println(s.TokenIDs, s.LossMask, *s.Reward)
	}
	// Output:
	// true 1 2
	// [1 2 3 4 5] [0 0 0 1 1] 1
}

func ExampleRun_Episodes() {
	run, err := dataset.Read("../cmd/testdata/released/0.6.0/guided-fold/run")
	if err != nil {
		panic(err)
	}
	for e, err := range run.Episodes() {
		if err != nil {
			panic(err)
		}
		fmt.Println(len(e.Turns), "turns,", e.Folds, "folds, reward", *e.Reward)
		fmt.Println("first call:", e.Turns[0].Calls[0].Name, e.Turns[0].Calls[0].Arguments)
		break
	}
	// Output:
	// 7 turns, 1 folds, reward 0
	// first call: search map[query:Bruno]
}

func ExampleVerify() {
	report, err := dataset.Verify("../cmd/testdata/released/0.6.0/guided-fold/run")
	if err != nil {
		panic(err)
	}
	fmt.Println(report.OK(), report.State, report.Rollouts, "rollouts")
	// Output: true complete 6 rollouts
}
