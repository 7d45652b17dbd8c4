package cmd_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"focus/cmd"
	contexts "focus/context"
	"focus/env"
	"focus/env/calculator"
	"focus/search/credit"
)

// You can build a focus with your own environment.
func Example() {
	r := cmd.Builtin()
	cmd.RegisterEnv(r, "mine", "my environment", func(c calculator.Config) (env.Env, error) { return calculator.New(c) })
	code := cmd.Run(context.Background(), r, []string{"schema"}, io.Discard, io.Discard)
	fmt.Println("exit code", code)
	// Output: exit code 0
}

// Your own credit estimator is a function of the scored rollouts of a task. A job names it
// as `credit: {kind: half}` and can add the common options.
func ExampleRegisterMethod() {
	r := cmd.Builtin()
	half := func(leaves []credit.Leaf, _ []credit.Node) [][]float64 {
		out := make([][]float64, len(leaves))
		for i, l := range leaves {
			out[i] = l.Same(l.Outcome / 2)
		}
		return out
	}
	cmd.RegisterMethod(r, "half", "half the reward", credit.Func{Name: "half", Advantages: half})

	one, zero := 1.0, 0.0
	e := credit.Estimator{Method: credit.Func{Name: "half", Advantages: half}, Options: credit.DefaultOptions()}
	c, err := e.Estimate(credit.Tree{Nodes: []credit.Node{
		{Parent: credit.NoParent}, {Parent: 0, Turns: 2, Reward: &one}, {Parent: 0, Turns: 1, Reward: &zero},
	}})
	fmt.Println(err)
	fmt.Println(c.Turns(1))
	// Output:
	// <nil>
	// [0.5 0.5] 1
}

// Long fires when a prompt has more than IDs tokens.
type Long struct {
	IDs int `yaml:"ids"`
}

// Fires compares the prompt's length.
func (l Long) Fires(in contexts.TriggerInput) bool { return in.Prompt.Len() > l.IDs }

func (Long) Abilities() contexts.TriggerAbilities { return contexts.TriggerAbilities{} }

// Tail keeps the task and the last messages.
type Tail struct {
	contexts.Base
	Keep int `yaml:"keep"`
}

// Compact is the only method that a manager without model calls needs.
func (m Tail) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	from := max(c.SeedLen(), len(c.Messages)-m.Keep)
	return contexts.Result{Messages: slices.Concat(c.Seed, c.Messages[from:])}, nil
}

// A job file can name your own context manager and trigger after you register them.
func ExampleRegisterCompactor() {
	r := cmd.Builtin()
	cmd.RegisterTrigger(r, "long", "the prompt is longer than ids", func(l Long) (contexts.Trigger, error) { return l, nil })
	cmd.RegisterCompactor(r, "tail", "the task and the last messages", func(m Tail, t contexts.Trigger) (contexts.Manager, error) {
		m.Trigger = t
		return m, nil
	})
	dir, err := os.MkdirTemp("", "focus-example-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	for i, manager := range []string{"{kind: tail, keep: 4, trigger: {kind: long, ids: 200}}", "{kind: keep_recent, keep: 4, trigger: {kind: long, ids: 200}}"} {
		job := "env: {kind: calculator}\npolicy: tinylm\ntasks: {count: 2}\nsearch: {kind: group, size: 2}\nagent: {max_tokens: 96}\ncontext: " + manager + "\n"
		file := filepath.Join(dir, "job.yaml")
		if err := os.WriteFile(file, []byte(job), 0o600); err != nil {
			panic(err)
		}
		out := filepath.Join(dir, fmt.Sprint("run", i))
		fmt.Println("exit code", cmd.Run(context.Background(), r, []string{"run", file, "--quiet", "--out", out}, io.Discard, os.Stdout))
	}
	// Output:
	// exit code 0
	// exit code 0
}

// inEmptyFolder changes to a temporary folder, until leave is called.
func inEmptyFolder() (leave func()) {
	must := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	before, err := os.Getwd()
	must(err)
	dir, err := os.MkdirTemp("", "focus-example-")
	must(err)
	must(os.Chdir(dir))
	return func() {
		must(os.Chdir(before))
		must(os.RemoveAll(dir))
	}
}
