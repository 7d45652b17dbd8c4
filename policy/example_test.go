package policy_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func Example() {
	var model policy.Policy = scripted.New(scripted.Say("5"))
	prompt, err := model.Prepare([]rollout.Message{rollout.User("2+3?")}, nil)
	if err != nil {
		log.Fatal(err)
	}
	sp := rollout.DefaultSampling()
	sp.MaxTokens = 256
	sp.StopIDs = model.Abilities().StopIDs
	reply, err := model.Generate(context.Background(), prompt, sp)
	if err != nil {
		log.Fatal(err)
	}
	text, _ := model.Abilities().Decode(reply.Tokens)
	fmt.Println(text, reply.Finish, len(reply.Tokens), len(reply.Logprobs))
	// Output: 5<|im_end|> stop 2 2
}

// A prompt that leaves no room for a reply has its own error.
func ExamplePolicy_contextFull() {
	model := scripted.NewWindow(scripted.Say("5"), 8)
	prompt, err := model.Prepare([]rollout.Message{rollout.User("What is the sum of 2 and 3?")}, nil)
	if err != nil {
		log.Fatal(err)
	}
	sp := rollout.DefaultSampling()
	sp.MaxTokens = 256
	_, err = model.Generate(context.Background(), prompt, sp)
	fmt.Println(errors.Is(err, policy.ErrContextFull))
	// Output: true
}

// An ability is a function that is nil if the policy lacks it. Score gives one logprob for each id.
func ExampleAbilities() {
	can := scripted.New(scripted.Say("5")).Abilities()
	if can.Score == nil {
		return
	}
	logprobs, err := can.Score(context.Background(), rollout.NewTokens(can.Encode("2+3=")...), can.Encode("5."))
	fmt.Println(len(logprobs), err)
	// Output: 2 <nil>
}
