package env_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/envtest"
	"focus/rollout"
)

// In a game of text, Reply reads each reply of the model.
func TestReply(t *testing.T) {
	newGame := func(t *testing.T) env.Env {
		e, err := env.NewToolEnv(env.ToolConfig[int]{
			Name: "game", Limits: env.Limits{ResultBytes: 100},
			Open: func(context.Context, rollout.Task) (int, []rollout.Message, error) {
				return 0, []rollout.Message{rollout.User("Say stop at last.")}, nil
			},
			Reply: func(_ context.Context, c env.Call[int], reply string) (env.Effect[int], error) {
				reward := 0.5
				return env.Effect[int]{State: c.State + 1, Result: "you said " + reply, Reward: &reward, Done: reply == "stop"}, nil
			},
		})
		require.NoError(t, err)
		return e
	}
	script := []rollout.Action{rollout.Text{Content: "a"}, rollout.Text{Content: strings.Repeat("b", 200)}, rollout.Text{Content: "stop"}}
	envtest.Run(t, newGame, envtest.Case{Task: rollout.Task{ID: "t"}, Script: script})

	e := newGame(t)
	s := begin(t, e)
	s, tr := step(t, e, s, script[1])
	require.Equal(t, "you said "+strings.Repeat("b", 91)+"\n[cut: 100 of 209 bytes shown]", tr.Observations[0].Content)
	require.Equal(t, rollout.RoleUser, tr.Observations[0].Role)
	require.Equal(t, 0.5, *tr.Reward)
	_, tr = step(t, e, s, script[2])
	require.Equal(t, rollout.StopEnvDone, tr.Stop)
}

func TestAReplyThatBreaksItsHandlerHasNoReward(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			reply, cause, detail string
			episodeTime          time.Duration
			broke                bool
		}{
			{reply: "panic", cause: "env_raised", detail: "reply_test.go", broke: true},
			{reply: "hang", cause: "env_time_limit", detail: "took over 10s", broke: true},
			{reply: "hang", cause: env.CauseTimeLimit, episodeTime: time.Second},
			{reply: "answer late", cause: env.CauseToolTimeout},
			{reply: "refuse", cause: env.CauseRefused},
		} {
			e, err := env.NewToolEnv(env.ToolConfig[int]{
				Name: "game", Limits: env.Limits{CallTime: 10 * time.Second, EpisodeTime: c.episodeTime},
				Open:  func(context.Context, rollout.Task) (int, []rollout.Message, error) { return 0, nil, nil },
				Score: func(int) float64 { return 1 },
				Reply: func(ctx context.Context, _ env.Call[int], reply string) (env.Effect[int], error) {
					switch reply {
					case "panic":
						panic("a bug")
					case "refuse":
						return env.Effect[int]{}, env.Refuse("no such move")
					case "answer late":
						<-ctx.Done()
						return env.Effect[int]{Result: "late"}, nil
					}
					<-ctx.Done()
					return env.Effect[int]{}, ctx.Err()
				},
			})
			require.NoError(t, err)
			_, tr := step(t, e, begin(t, e), rollout.Text{Content: c.reply})
			require.Equal(t, c.cause, tr.Failure.Cause, "%+v", c)
			require.Contains(t, tr.Failure.Detail, c.detail, "%+v", c)
			require.Equal(t, c.broke, tr.Broke, "%+v", c)
			if c.broke {
				require.True(t, tr.Done, "%+v", c)
				require.Nil(t, tr.Outcome, "%+v", c)
			}
		}
	})
}
