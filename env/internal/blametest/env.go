package blametest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// Tool is the tool that the environment under test has: work(do: str).
func Tool() rollout.ToolSchema {
	return rollout.ToolSchema{Name: "work", Parameters: json.RawMessage(`{"type":"object","properties":{"do":{"type":"string"}},"required":["do"]}`)}
}

// Kind is a kind of environment or reward that the conformance suite tests.
type Kind[T any] struct {
	// New returns an environment or reward of this kind, with this time limit for a call. It is closed when the test
	// ends. stop ends its server, and is nil if there is none.
	New func(t *testing.T, limit time.Duration) (made T, stop func())
	// Hidden lists the test words, such as "outage", whose cause this kind cannot learn. They must fail all the same.
	Hidden []string
	// InMemory says that the kind uses no socket and no process, so its cases run in virtual time.
	InMemory bool
	// Refuses says that the tool reports the mistake of the model as such, so that no warning is needed.
	Refuses bool
}

// failures returns the test words that must never lead to a reward, each with the blame that it should get.
func failures() map[string]blame.Verdict {
	return map[string]blame.Verdict{"outage": blame.Outage, "import": blame.Job}
}

func (k Kind[T]) verdict(word string) blame.Verdict {
	if slices.Contains(k.Hidden, word) {
		return blame.Infrastructure
	}
	return failures()[word]
}

// Env checks that a kind of environment blames each error on the right party.
func Env(t *testing.T, k Kind[env.Env]) {
	k.run(t, "errors", longLimit, func(ctx context.Context, t *testing.T, e env.Env, stop func()) {
		for _, c := range []struct{ arguments, want string }{
			{`{"do":"ok"}`, "fine"},
			{`{"do":"mistake"}`, "no such city"},
			{`{}`, "do"},
		} {
			tr, err := play(ctx, e, c.arguments)
			require.NoError(t, err, c.arguments)
			assert.Contains(t, tr.Observations[0].Content, c.want, c.arguments)
			assert.False(t, tr.Done, c.arguments)
		}
		switch warnings := e.Abilities().Warnings; {
		case k.Refuses:
			assert.Empty(t, warnings())
		case warnings != nil:
			assert.Contains(t, fmt.Sprint(warnings()), "no such city", "an error that the model reads can be an unknown outage")
		}
		for word := range failures() {
			_, err := play(ctx, e, fmt.Sprintf(`{"do":%q}`, word))
			assert.Equal(t, k.verdict(word), blame.Of(err), "%s: %v", word, err)
		}
		if stop != nil {
			stop()
			_, err := play(ctx, e, `{"do":"ok"}`)
			assert.Equal(t, blame.Gone, blame.Of(err), "%v", err)
		}
	})
	k.run(t, "an endless call", shortLimit, func(ctx context.Context, t *testing.T, e env.Env, _ func()) {
		tr, err := play(ctx, e, `{"do":"hang"}`)
		require.NoError(t, err, "an endless call is the policy's")
		assert.True(t, late(tr), "an endless call is marked: %+v", tr)
	})
	k.run(t, "time in a queue changes nothing", shortLimit, func(ctx context.Context, t *testing.T, e env.Env, _ func()) {
		together(func() {
			if tr, err := play(ctx, e, `{"do":"queue"}`); assert.NoError(t, err) {
				assert.Nil(t, tr.Failure)
				assert.Contains(t, tr.Observations[0].Content, "fine")
			}
		})
	})
}

func task() rollout.Task {
	return rollout.Task{
		ID: "t", Messages: []rollout.Message{rollout.User("Work.")}, Truth: json.RawMessage(`"fine"`),
		Row: json.RawMessage(`{"responses_create_params":{"input":"Work."},"initial_count":0}`),
	}
}

// play makes one tool call in a new session. Like the engine, it tries again if another call is to blame for the error.
func play(ctx context.Context, e env.Env, arguments string) (*rollout.Transition, error) {
	task := task()
	if e.Abilities().RowTools {
		task.Tools = []rollout.ToolSchema{Tool()}
	}
	for try := 0; ; try++ {
		start, err := e.Reset(ctx, task)
		if err != nil {
			return nil, err
		}
		_, tr, err := e.Step(ctx, start.Session, rollout.Calls{Calls: []rollout.ToolCall{{Name: "work", Arguments: json.RawMessage(arguments)}}})
		err = errors.Join(err, start.Session.Close())
		if blame.Of(err) != blame.Neighbour || try == 30 {
			return tr, err
		}
	}
}

func late(tr *rollout.Transition) bool {
	return tr.Stop == rollout.StopTimeLimit || tr.Failure != nil && tr.Failure.Cause == env.CauseToolTimeout
}
