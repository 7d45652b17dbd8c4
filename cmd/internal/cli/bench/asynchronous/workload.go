package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"focus/env"
	"focus/internal/fake"
	"focus/policy/scripted"
	"focus/rollout"
)

const (
	groupSize = 8
	// The sampled tokens of a rollout are log-normal. These are their median, their limit, and the standard deviations of
	// their logarithm between tasks and within one.
	medianTokens, mostTokens = 6000, 48_000
	betweenTasks, withinTask = 0.72, 0.54
	// In each turn the model samples turnTokens, and a tool prints as many after toolTime.
	turnTokens = 300
	toolTime   = 3 * time.Second
	// foldAbove is the prompt that the model replaces by notes. The mean context is then about half of it.
	foldAbove = 16_000
)

// rowOf returns the row of a task. Its answer has the number of turns of each rollout, so that all trainings have the
// same work.
func rowOf(seed uint64, task int) json.RawMessage {
	random := rand.New(rand.NewPCG(seed, uint64(task)))
	center := medianTokens * math.Exp(betweenTasks*random.NormFloat64())
	var turns []int
	for range groupSize {
		tokens := min(mostTokens, center*math.Exp(withinTask*random.NormFloat64()))
		turns = append(turns, max(1, int(math.Round(tokens/turnTokens))))
	}
	row, _ := json.Marshal(map[string]any{ // texts and numbers can always be written
		"question": fmt.Sprintf("Task %d. %s", task, strings.Repeat("Count the crates. ", 10)),
		"answer":   map[string]any{"turns": turns},
	})
	return row
}

// reply is the fake model. It writes turnTokens random letters, of which the end of the prompt may have the first.
func reply(r *fake.Request, out *fake.Reply) {
	isLetter := func(id rollout.TokenID) bool { return 'a' <= id && id <= 'z' }
	sampled := 0
	for sampled < len(r.Prompt) && isLetter(r.Prompt[len(r.Prompt)-1-sampled]) {
		sampled++
	}
	random := rand.New(rand.NewPCG(uint64(r.Seed), uint64(len(r.Prompt))))
	for range turnTokens - 1 - sampled {
		out.Tokens = append(out.Tokens, 'a'+random.Int32N(26))
	}
	out.Tokens = append(out.Tokens, scripted.IMEnd)
}

// game is the environment. Its state is the number of turns that a rollout has left.
type game struct {
	mu sync.Mutex
	// begun counts the rollouts of each task.
	begun map[rollout.TaskID]int
}

func (g *game) Abilities() env.Abilities { return env.Abilities{Immutable: true, Moves: true} }

func (g *game) Reset(_ context.Context, task rollout.Task) (env.Start, error) {
	truth, err := env.TruthOf[struct{ Turns [groupSize]int }](task)
	if err != nil {
		return env.Start{}, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	turns := truth.Turns[g.begun[task.Key()]%groupSize]
	g.begun[task.Key()]++
	return env.Start{Session: env.Session{State: turns}, Messages: task.Messages}, nil
}

func (g *game) Step(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	select {
	case <-time.After(toolTime):
	case <-ctx.Done():
		return s, nil, ctx.Err()
	}
	left := s.State.(int) - 1
	if left == 0 {
		return g.Finish(ctx, s, a)
	}
	printed := rollout.User(strings.Repeat("7", turnTokens))
	return env.Session{State: left}, &rollout.Transition{Observations: []rollout.Message{printed}}, nil
}

func (g *game) Finish(_ context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	outcome := 0.0
	if text, ok := a.(rollout.Text); ok && text.Content < "n" {
		outcome = 1
	}
	return s, &rollout.Transition{Done: true, Outcome: &outcome}, nil
}
