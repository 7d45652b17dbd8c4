package vllm_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"focus/bench/fake"
	"focus/policy"
	"focus/policy/scripted"
	"focus/policy/vllm"
	"focus/rollout"
)

func Example() {
	srv, err := fake.Start(fake.Config{EOS: scripted.IMEnd, Script: fake.Steady(3)})
	if err != nil {
		log.Fatal(err)
	}
	cfg := vllm.Defaults()
	cfg.URL, cfg.Tokenizer = srv.URL, "bytes"
	pol, err := vllm.New(cfg, scripted.NewChat())
	if err != nil {
		log.Fatal(err)
	}
	if err := pol.Probe(context.Background()); err != nil {
		log.Fatal(err)
	}
	reply, err := pol.Generate(context.Background(), policy.Prompt{Tokens: rollout.NewTokens(1, 2)}, rollout.SamplingParams{TopP: 1, MaxTokens: 8})
	fmt.Println(reply.Tokens, reply.Finish, errors.Join(err, pol.Close(), srv.Close()))
	// Output: [100 101 258] stop <nil>
}
