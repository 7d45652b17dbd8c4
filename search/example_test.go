package search_test

import (
	"context"
	"fmt"
	"log"

	"focus/rollout"
	"focus/search"
)

// play stands for agent.Agent.Play. Each rollout has three turns, and that of every second expansion is solved.
func play(state rollout.State, x search.Expansion) search.Result {
	result := search.Result{Ticket: x.Ticket, Attempt: 1}
	for steps := 1; ; steps++ {
		answer := &rollout.Transition{}
		if state.Len() == 2 {
			answer = &rollout.Transition{Done: true, Outcome: new(float64(x.Ticket % 2))}
		}
		state = state.WithTurn(&rollout.Turn{Tag: rollout.TagTask, Transition: answer})
		isEnd := answer.Done || steps == x.Decisions
		if isEnd || x.Keep {
			result.Path = append(result.Path, search.Checkpoint{State: state, Branchable: true})
		}
		if isEnd {
			return result
		}
	}
}

// grow plays a strategy to its end.
func grow(strategy search.Strategy) *search.Tree {
	tree := search.NewTree("tree", rollout.Task{ID: "task"})
	s, err := search.New(tree, strategy, search.Config{Seed: "1"})
	if err != nil {
		log.Fatal(err)
	}
	defer s.Close()
	for !s.Done() {
		if err := s.Plan(context.Background(), search.Abilities{}); err != nil {
			log.Fatal(err)
		}
		for x, ok := s.Next(); ok; x, ok = s.Next() {
			if err := s.Apply(play(tree.Node(x.From).State, x)); err != nil {
				log.Fatal(err)
			}
		}
	}
	return tree
}

func printRollouts(tree *search.Tree) {
	for leaf := range tree.Leaves() {
		reward, _ := leaf.State.Reward()
		fmt.Println("nodes", tree.Branch(leaf.ID), "reward", reward)
	}
}

// This search plays two rollouts, and tries each failed one again from its first step. It could also stand in
// cmd.Job.Search.
func ExampleFunc() {
	retry := search.Func{ReadsRewards: true, Run: func(_ context.Context, t *search.FuncTree) error {
		paths, err := t.Expand(search.Fork{From: t.Root.Times(2)})
		if err != nil {
			return err
		}
		again := search.Fork{Apart: true}
		for _, path := range paths {
			if reward, ok := path.End().Reward(); ok && reward == 0 {
				again.From = append(again.From, path[0].Times(2)...)
			}
		}
		_, err = t.Expand(again)
		return err
	}}
	printRollouts(grow(retry.Strategy()))
	// Output:
	// nodes [0 1 2 3] reward 0
	// nodes [0 4 5 6] reward 1
	// nodes [0 1 7 8] reward 0
	// nodes [0 1 9 10] reward 1
}

// The two rollouts of each pair share their first turn.
func ExamplePairs() {
	printRollouts(grow(search.Pairs{Roots: 2, Steps: 1}.Strategy()))
	// Output:
	// nodes [0 1 3] reward 0
	// nodes [0 1 4] reward 1
	// nodes [0 2 5] reward 0
	// nodes [0 2 6] reward 1
}

// Expansions can be played at the same time. The tree does not depend on which of them ends first.
func ExampleSearch() {
	tree := search.NewTree("tree", rollout.Task{ID: "task"})
	s, err := search.New(tree, search.Group{Size: 3}.Strategy(), search.Config{})
	if err != nil {
		log.Fatal(err)
	}
	results := make(chan search.Result)
	for !s.Done() {
		for x, ok := s.Next(); ok; x, ok = s.Next() {
			from := tree.Node(x.From).State // Apply changes the tree, so only this goroutine reads it
			go func() { results <- play(from, x) }()
		}
		if err := s.Apply(<-results); err != nil {
			log.Fatal(err)
		}
	}
	printRollouts(tree)
	// Output:
	// nodes [0 1] reward 0
	// nodes [0 2] reward 1
	// nodes [0 3] reward 0
}
