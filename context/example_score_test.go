package contexts_test

import (
	"context"
	"fmt"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// Forgetful drops the history if the last reply is at least as likely without it.
type Forgetful struct{ contexts.Base }

func (m Forgetful) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.CheckPolicy = func(p policy.Policy) error { return agent.CheckScoring(p, 0) }
	return can
}

func (Forgetful) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	last := []*rollout.Turn{c.Rollout.Last()}
	scores, err := c.Score(ctx, rollout.ScoreRequest{Turns: last}, rollout.ScoreRequest{Messages: c.Seed, Turns: last})
	if err != nil {
		return contexts.Result{}, err
	}
	var gain float32
	for i, withHistory := range scores[0].Logprobs {
		gain += withHistory - scores[1].Logprobs[i]
	}
	fmt.Printf("the history gives %d tokens a gain of %.1f\n", len(scores[0].IDs), gain)
	if gain > 0 {
		return contexts.Result{}, contexts.ErrDeclined
	}
	return contexts.Result{Messages: c.Seed, State: c.State}, nil
}

// A manager can decide by the logprobs of a reply. Those of the scripted policy do not depend on the prompt.
func ExampleCompaction_Score() {
	talk, err := env.NewToolEnv(env.ToolConfig[int]{
		Name: "talk",
		Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
			return 0, []rollout.Message{rollout.User("Say something.")}, nil
		},
		Nudge: "Go on.",
	})
	if err != nil {
		panic(err)
	}
	manager := Forgetful{contexts.Base{Trigger: contexts.Turns{Every: 2}}}
	a, err := agent.New(agent.Config{Policy: scripted.New(scripted.Say("one", "two")), Env: talk, Context: manager})
	if err != nil {
		panic(err)
	}
	s, err := a.Start(context.Background(), rollout.Task{ID: "t"}, "0")
	for err == nil && s.Compactions == 0 {
		s, err = a.Step(context.Background(), s)
	}
	if err != nil {
		panic(err)
	}
	fmt.Println("messages left:", s.Messages.Len())
	// Output:
	// the history gives 4 tokens a gain of 0.0
	// messages left: 1
}
