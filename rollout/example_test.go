package rollout_test

import (
	"fmt"

	"focus/rollout"
)

// Two branches go on from one prompt. Neither changes it.
func ExampleTokens() {
	prompt := rollout.NewTokens(1, 2, 3)
	left := prompt.Append(4)
	right := prompt.Append(5, 6)

	fmt.Println(prompt.Slice(), left.Slice(), right.Slice())
	fmt.Println(right.HasPrefix(prompt), right.HasPrefix(left))
	fmt.Println(right.From(prompt.Len()))
	// Output:
	// [1 2 3] [1 2 3 4] [1 2 3 5 6]
	// true false
	// [5 6]
}

// A rollout of two turns, built by hand. Usually package agent does that.
func ExampleState() {
	start := rollout.NewState(rollout.Task{ID: "sum"}, []rollout.Message{rollout.User("2+2?")}, nil, nil)

	guess := rollout.NewTurn(rollout.NewTokens(1, 2), rollout.Completion{Tokens: []rollout.TokenID{3}})
	guess.Transition = &rollout.Transition{Reward: new(-0.25)}
	answer := rollout.NewTurn(guess.Context.Append(4), rollout.Completion{Tokens: []rollout.TokenID{5, 6}})
	answer.Transition = &rollout.Transition{Done: true, Outcome: new(1.0)}
	end := start.WithTurn(guess, answer)

	for _, s := range []rollout.State{start, end} {
		reward, scored := s.Reward()
		fmt.Printf("%d turns, %d sampled ids, done: %t, reward: %v, scored: %t\n", s.Len(), s.Generated(), s.Done(), reward, scored)
	}
	// Output:
	// 0 turns, 0 sampled ids, done: false, reward: 0, scored: false
	// 2 turns, 3 sampled ids, done: true, reward: 0.75, scored: true
}

// A context manager has dropped the first reply. The model no longer sees it, but a reward does.
func ExampleEpisode() {
	play := func(s rollout.State, reply, observation string) rollout.State {
		turn := &rollout.Turn{Tag: rollout.TagTask, Finish: rollout.FinishStop, ContextVersion: s.ContextVersion}
		turn.Reply = new(rollout.Assistant(reply))
		turn.Transition = &rollout.Transition{Observations: []rollout.Message{rollout.User(observation)}}
		return s.WithMessages(*turn.Reply, rollout.User(observation)).WithTurn(turn)
	}
	s := rollout.NewState(rollout.Task{ID: "digit"}, []rollout.Message{rollout.User("Guess my digit.")}, nil, nil)
	s = play(s, "3", "Higher.")
	s = s.Rewritten(s.Seed)
	s = play(s, "7", "Right.")

	fmt.Println("The model sees:")
	for _, m := range s.Messages.All() {
		fmt.Printf("  %s: %s\n", m.Role, m.Content)
	}
	episode := s.Episode()
	fmt.Printf("The episode of %q:\n", episode.Prompt[0].Content)
	for _, m := range episode.Completion() {
		fmt.Printf("  %s: %s\n", m.Role, m.Content)
	}
	// Output:
	// The model sees:
	//   user: Guess my digit.
	//   assistant: 7
	//   user: Right.
	// The episode of "Guess my digit.":
	//   assistant: 3
	//   user: Higher.
	//   assistant: 7
	//   user: Right.
}

// The second prompt continues the first turn, so both are one training sequence. The third prompt was shortened, and
// begins another. A trainer learns only from the generated pieces.
func ExampleRegions() {
	first := rollout.NewTurn(rollout.NewTokens(1, 2), rollout.Completion{Tokens: []rollout.TokenID{3}})
	second := rollout.NewTurn(first.Context.Append(4), rollout.Completion{Tokens: []rollout.TokenID{5, 6}})
	third := rollout.NewTurn(rollout.NewTokens(1, 2, 7), rollout.Completion{Tokens: []rollout.TokenID{8}})
	s := rollout.State{}.WithTurn(first, second, third)

	for _, region := range rollout.Regions(s.Turns()) {
		fmt.Println("sequence", region.Tokens().Slice())
		for piece := range region.Pieces() {
			fmt.Println(" ", piece.Kind, piece.IDs)
		}
	}
	// Output:
	// sequence [1 2 3 4 5 6]
	//   base [1 2]
	//   generated [3]
	//   observation [4]
	//   generated [5 6]
	// sequence [1 2 7 8]
	//   base [1 2 7]
	//   generated [8]
}
