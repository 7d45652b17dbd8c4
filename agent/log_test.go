package agent_test

import (
	"context"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/env"
	"focus/internal/resume/replies"
	"focus/policy/scripted"
	"focus/rollout"
)

// endless never ends an episode. Its score names turn 1, and it counts the calls that reach it.
type endless struct{ calls *int }

func (e endless) Reset(context.Context, rollout.Task) (env.Start, error) {
	*e.calls++
	return env.Start{Session: env.Session{State: "live"}, Messages: []rollout.Message{rollout.User("go")}}, nil
}

func (e endless) Step(_ context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	*e.calls++
	return s, &rollout.Transition{Action: a, Observations: []rollout.Message{rollout.User("more")}}, nil
}

func (e endless) Finish(ctx context.Context, s env.Session, a rollout.Action) (env.Session, *rollout.Transition, error) {
	return e.Step(ctx, s, a)
}

func (e endless) Abilities() env.Abilities {
	return env.Abilities{
		PlayOnce: true, Moves: true,
		Score: func(context.Context, env.Session) (*float64, error) {
			*e.calls++
			return new(0.25), nil
		},
		MistakeTurn: func(_ context.Context, s env.Session) *int {
			if s.State != "live" {
				return nil
			}
			return new(1)
		},
		Metrics: func(_ context.Context, s env.Session) rollout.Metrics {
			if s.State != "live" {
				return nil
			}
			return rollout.Metrics{"acc": 1, "undefined": math.NaN()}
		},
	}
}

// Each way in which a player can use the log asks the environment only in the first life of a run.
func TestASecondLifeAsksOnlyTheLog(t *testing.T) {
	play := func(ctx context.Context, a *agent.Agent, x agent.Expansion) (rollout.State, error) {
		path, err := a.Play(ctx, x)
		return path[len(path)-1].State, err
	}
	run := func(ctx context.Context, a *agent.Agent, x agent.Expansion) (rollout.State, error) {
		s, err := a.Start(ctx, x.Task, x.Branch)
		if err != nil {
			return s, err
		}
		return a.Run(ctx, s)
	}
	for _, c := range []struct {
		name   string
		player func(context.Context, *agent.Agent, agent.Expansion) (rollout.State, error)
	}{
		{"Play", play},
		{"WithLog and Run", func(ctx context.Context, a *agent.Agent, x agent.Expansion) (rollout.State, error) {
			return run(ctx, a.WithLog(x.Log), x)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			for _, wantCalls := range []int{4, 0} {
				log, err := replies.Open(dir, replies.Header{})
				require.NoError(t, err)
				calls := 0
				a, err := agent.New(agent.Config{Policy: scripted.New(scripted.Say("a", "b")), Env: endless{&calls}, MaxSteps: 2})
				require.NoError(t, err)
				x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: "0", Log: log.Answers(t.Context(), "task", "0")}
				steps := x.Log.RecordSteps("0")

				end, err := c.player(t.Context(), a, x)
				require.NoError(t, err)
				require.Equal(t, wantCalls, calls, "a reset, two steps and a score")
				require.Equal(t, new(0.25), end.Settled.Outcome)
				require.Equal(t, new(1), end.Settled.MistakeTurn)
				require.Equal(t, rollout.Metrics{"acc": 1}, end.Settled.Metrics)
				steps.Finish()
				require.NoError(t, log.Close())
			}
		})
	}
}

// halved halves the score of the environment that it wraps.
type halved struct{ env.Env }

func (e halved) Abilities() env.Abilities {
	can := e.Env.Abilities()
	score := can.Score
	can.Score = func(ctx context.Context, s env.Session) (*float64, error) {
		outcome, err := score(ctx, s)
		return new(*outcome / 2), err
	}
	return can
}

func TestAWrapperAroundTheLogSeesTheLoggedAnswers(t *testing.T) {
	log, err := replies.Open(t.TempDir(), replies.Header{})
	require.NoError(t, err)
	defer func() { require.NoError(t, log.Close()) }()
	calls := 0
	for range 2 {
		x := agent.Expansion{Task: rollout.Task{ID: "task"}, Branch: "0", Log: log.Answers(t.Context(), "task", "0")}
		steps := x.Log.RecordSteps("0")
		wrapped := halved{env.WithLog(endless{&calls}, x.Log)}
		a, err := agent.New(agent.Config{Policy: scripted.New(scripted.Say("a")), Env: wrapped, MaxSteps: 2})
		require.NoError(t, err)
		path, err := a.Play(t.Context(), x)
		require.NoError(t, err)
		require.Equal(t, new(0.125), path[0].State.Settled.Outcome)
		require.Equal(t, 4, calls)
		steps.Finish()
	}
}
