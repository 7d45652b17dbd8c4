package group_test

import (
	"context"
	"errors"
	"fmt"
	"os"

	"focus/agent"
	"focus/agent/group"
	"focus/dataset"
	"focus/env/calculator"
	"focus/policy/scripted"
	"focus/search"
	"focus/search/credit"
)

// Search one task, and write its rows as a run.
func Example() {
	dir := must(os.MkdirTemp("", "run"))
	defer func() { _ = os.RemoveAll(dir) }()
	sums := must(calculator.New(calculator.Config{}))
	model := scripted.New(scripted.Say("I do not know."))

	player := must(group.New(context.Background(), group.Config{Agent: agent.Config{Policy: model, Env: sums}, Search: search.Group{Size: 4}}))
	tree := must(player.Play(context.Background(), sums.Abilities().Task(1, 0)))
	rows := must(player.Rows(tree, credit.Estimator{Method: credit.Chain{Base: credit.BaseGRPO}}))

	w := must(dataset.Create(dataset.Config{Dir: dir, Metadata: dataset.Metadata{RunID: "mine"}}))
	if err := errors.Join(w.Write(rows), w.Close()); err != nil {
		panic(err)
	}
	report := must(dataset.Verify(dir))
	fmt.Println(report.OK(), report.Rollouts, "rollouts")
	// Output: true 4 rollouts
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
