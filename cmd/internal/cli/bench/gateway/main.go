// Gateway is the gateway alone, for bench/gateway/compare.py. It prints the address and the key of each
// session. When its input ends, it finishes them and prints what they hold.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"

	"focus/agent"
	"focus/cmd/internal/cli/heapgoal"
	"focus/cmd/internal/program/gateway"
	"focus/policy/server"
	"focus/rollout"
)

func main() {
	url := flag.String("url", "", "the server")
	tokenizer := flag.String("tokenizer", "", "the model's folder")
	rollouts := flag.Int("rollouts", 1000, "sessions")
	flag.Parse()
	heapgoal.Start()
	if err := run(context.Background(), *url, *tokenizer, *rollouts); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, url, tokenizer string, rollouts int) error {
	c := server.Defaults()
	c.URL = url
	c.Tokenizer = tokenizer
	c.Folder = tokenizer
	p, err := server.Open(ctx, c)
	if err != nil {
		return err
	}
	if err := p.Probe(ctx); err != nil {
		return err
	}
	model, err := gateway.NewModel(agent.Config{Policy: p, MaxSteps: 1000, MaxTokens: 1000}, gateway.Rules{})
	if err != nil {
		return err
	}
	g, err := gateway.Listen()
	if err != nil {
		return err
	}
	sessions := make([]*gateway.Session, rollouts)
	for i := range sessions {
		sessions[i] = g.Open(ctx, model, agent.Expansion{Task: rollout.Task{ID: rollout.TaskID(strconv.Itoa(i))}})
		fmt.Println(sessions[i].URL()+"/v1", sessions[i].Key())
	}
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return err
	}
	rows := 0
	for _, s := range sessions {
		state, err := s.Finish(rollout.StopAnswered, nil)
		if err != nil {
			return err
		}
		rows += len(rollout.Regions(state.Turns()))
	}
	fmt.Println(rows)
	return g.Close()
}
