package countdown

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"focus/env"
	"focus/env/internal/arith"
	"focus/rollout"
)

// Name is the family's name in task ids and configurations.
const Name = "countdown"

const system = "Reach the target with the numbers, each at most once. Reply with one expression."

// Family generates the tasks and is their environment.
type Family struct {
	*env.ToolEnv[Problem]
	cfg Config
}

// Problem is a task's Meta, and the state of its sessions.
type Problem struct {
	// Numbers are sorted.
	Numbers []int64 `json:"numbers"`
	Target  int64   `json:"target"`
}

// Prompt returns the user message: the numbers on one line, the target on the
// next.
func (p Problem) Prompt() string { return p.key("\n") }

func (p Problem) key(sep string) string {
	words := make([]string, len(p.Numbers))
	for i, n := range p.Numbers {
		words[i] = strconv.FormatInt(n, 10)
	}
	return strings.Join(words, " ") + sep + strconv.FormatInt(p.Target, 10)
}

// truth is a task's Truth: one of its solutions.
type truth struct {
	Solution string `json:"solution"`
}

// New checks the configuration and makes the family.
func New(cfg Config) (*Family, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	f := &Family{cfg: cfg.withDefaults()}
	var err error
	f.ToolEnv, err = env.NewToolEnv(env.ToolConfig[Problem]{
		Name: Name, Open: open, AnswerEnds: true,
		Answer: func(p Problem, reply string) float64 {
			if checkAnswer(p, reply) == nil {
				return 1
			}
			return 0
		},
		Score: func(Problem) float64 { return 0 },
	})
	return f, err
}

// Abilities implements [env.Env].
func (f *Family) Abilities() env.Abilities {
	a := f.ToolEnv.Abilities()
	a.ExpectBranches = nil // no tool changes the state, so a tree need not pay for the check
	a.Task, a.Difficulty = f.Task, func(task rollout.Task) string {
		p, _ := env.MetaOf[Problem](task)
		return fmt.Sprintf("%d numbers", len(p.Numbers))
	}
	return a
}

// Task returns the task of a seed and index.
func (f *Family) Task(seed int64, index int) rollout.Task {
	at := f.cfg.Split.Seed(Name, seed, index, func(at int64) string {
		p, _ := f.draw(at)
		return p.key(" = ")
	})
	p, solution := f.draw(at)
	return env.NewTask(Name, seed, index, at, p, truth{solution.String()})
}

// Key names the problem of a task. Tasks with the same key have the same
// problem.
func Key(task rollout.Task) (string, error) {
	p, err := env.MetaOf[Problem](task)
	return p.key(" = "), err
}

// draw combines random numbers until every intermediate value is a positive
// integer and the target is neither too large nor one of the numbers.
func (f *Family) draw(seed int64) (Problem, *arith.Expr) {
	r := rand.New(rand.NewPCG(uint64(seed), 1))
	count := f.cfg.MinNumbers + r.IntN(f.cfg.MaxNumbers-f.cfg.MinNumbers+1)
	for {
		numbers := make([]int64, count)
		for i := range numbers {
			numbers[i] = int64(1 + r.IntN(f.cfg.MaxNumber))
		}
		e := combine(r, numbers)
		target, ok := e.Int()
		if ok && positive(e) && target <= int64(f.cfg.MaxTarget) && !slices.Contains(numbers, target) {
			slices.Sort(numbers)
			return Problem{numbers, target}, e
		}
	}
}

func combine(r *rand.Rand, numbers []int64) *arith.Expr {
	if len(numbers) == 1 {
		return &arith.Expr{Num: numbers[0]}
	}
	cut := 1 + r.IntN(len(numbers)-1)
	return &arith.Expr{Op: "+-*/"[r.IntN(4)], Left: combine(r, numbers[:cut]), Right: combine(r, numbers[cut:])}
}

// positive reports whether every part of e is a positive integer.
func positive(e *arith.Expr) bool {
	v, ok := e.Int()
	return ok && v > 0 && (e.Op == 0 || positive(e.Left) && positive(e.Right))
}

func open(_ context.Context, task rollout.Task) (Problem, []rollout.Message, error) {
	p, err := env.MetaOf[Problem](task)
	if err != nil {
		return p, nil, err
	}
	if len(p.Numbers) == 0 {
		return p, nil, errors.New(`"numbers" is empty, want a list such as [3, 5]`)
	}
	return p, env.Opening(task, system, p.Prompt()), nil
}
