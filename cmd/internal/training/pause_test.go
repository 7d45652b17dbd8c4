package training

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/cmd/internal/job"
	"focus/env/calculator"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestScoresWaitDuringAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Bool
		m := newModel()
		m.more = func(can *policy.Abilities) {
			can.ScoreTop = func(context.Context, rollout.Tokens, []rollout.TokenID, int) (policy.Scores, error) {
				asked.Store(true)
				return policy.Scores{}, nil
			}
		}
		can := job.Pausable(m).Abilities()
		resume, err := can.Backend.Pause(t.Context())
		require.NoError(t, err)
		go func() {
			_, err := can.ScoreTop(t.Context(), rollout.NewTokens(1), nil, 1)
			assert.NoError(t, err)
		}()
		synctest.Wait()
		require.False(t, asked.Load())
		resume()
		synctest.Wait()
		require.True(t, asked.Load())
	})
}

func TestAPauseLetsARequestThatHangsReachItsTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hanging := job.Pausable(scripted.New(func(ctx context.Context, _ scripted.Call) ([]rollout.TokenID, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}))
		sums, err := calculator.New(calculator.Config{})
		require.NoError(t, err)
		a, err := agent.New(agent.Config{Policy: hanging, Env: sums, GenerateTimeout: time.Minute})
		require.NoError(t, err)
		go func() {
			_, err := a.Play(t.Context(), agent.Expansion{Task: sums.Task(0, 0), Branch: "0"})
			assert.ErrorIs(t, err, context.DeadlineExceeded)
		}()
		synctest.Wait()
		began := time.Now()
		limited, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		resume, err := hanging.Abilities().Backend.Pause(limited)
		require.NoError(t, err)
		resume()
		require.Equal(t, time.Minute, time.Since(began))
	})
}
