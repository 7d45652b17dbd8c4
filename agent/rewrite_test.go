package agent

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestAResultWithoutItsCallNeverReachesTheModel(t *testing.T) {
	type messages = []rollout.Message
	for name, c := range map[string]struct {
		// keep gets the task, a call and its result.
		keep  func(messages) messages
		roles []rollout.Role
		fault string
	}{
		"the call is cut off": {keep: func(m messages) messages { return messages{m[0], m[2]} }, roles: []rollout.Role{"user"}},
		"both stay":           {keep: slices.Clone[messages], roles: []rollout.Role{"user", "assistant", "tool"}},
		"notes replace the call": {
			keep:  func(m messages) messages { return messages{m[0], rollout.Assistant("I added."), m[2]} },
			roles: []rollout.Role{"user", "assistant", "user"}, fault: "message 2 is the result of a call",
		},
		"the result is cut off": {
			keep:  func(m messages) messages { return messages{m[0], m[1], rollout.User("Go on.")} },
			roles: []rollout.Role{"user", "assistant", "user"}, fault: `message 1 calls "add"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := playOnce(t, Config{}, func(_ context.Context, in *contexts.Compaction) (contexts.Result, error) {
				res := contexts.Result{Messages: c.keep(in.Messages)}
				if _, err := CheckResult(in, res); c.fault == "" {
					assert.NoError(t, err)
				} else {
					assert.ErrorIs(t, err, ErrBadResult)
					assert.ErrorContains(t, err, c.fault)
				}
				return res, nil
			})
			var roles []rollout.Role
			for _, m := range s.Messages.Truncate(s.Last().Covers - 1).All() {
				roles = append(roles, m.Role)
			}
			assert.Equal(t, c.roles, roles)
			assert.Equal(t, 1.0, reward(t, s), "a manager in Go is never refused")
		})
	}
}

func TestCompactLeavesAFinishedRolloutFinished(t *testing.T) {
	for name, c := range map[string]struct {
		err      error
		messages int
	}{
		"usable notes":   {nil, 2},
		"unusable notes": {&contexts.IncompleteError{}, 4},
		"declined":       {contexts.ErrDeclined, 4},
	} {
		notes := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, in *contexts.Compaction) (contexts.Result, error) {
			_, err := in.AskOne(ctx, say("notes"))
			require.NoError(t, err)
			return contexts.Result{Messages: append(in.Seed, rollout.User("notes"))}, c.err
		}}
		cfg := Config{Policy: scripted.New(echoing), Env: counting{tools: true}}
		end := playTask(t, newAgent(t, cfg))
		cfg.Context = notes
		s, err := newAgent(t, cfg).Compact(t.Context(), end, "")
		require.NoError(t, err, name)
		assert.Equal(t, rollout.StopAnswered, s.Reason(), name)
		assert.Equal(t, 1.0, reward(t, s), name)
		assert.Equal(t, end.Len(), s.Len(), name)
		assert.Equal(t, c.messages, s.Messages.Len(), name)
	}
}

func TestCompactGoesOnAfterAManagerThatAsksAndDeclines(t *testing.T) {
	declines := once{contexts.Base{Trigger: eachTurn{}}, func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		_, err := c.AskOne(ctx, say("no"))
		require.NoError(t, err)
		return contexts.Result{}, contexts.ErrDeclined
	}}
	drops := once{declines.Base, func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Seed}, nil
	}}
	list, err := contexts.Combine(declines, drops)
	require.NoError(t, err)
	a := newAgent(t, Config{Policy: scripted.New(echoing), Env: counting{tools: true}, Context: list})
	s, err := a.Start(t.Context(), rollout.Task{}, "0")
	require.NoError(t, err)
	s, err = a.Step(t.Context(), s)
	require.NoError(t, err)
	s, err = a.Compact(t.Context(), s, "")
	require.NoError(t, err)
	assert.Equal(t, 1, s.Tagged(rollout.TagFold))
	assert.Equal(t, 1, s.Messages.Len())
}

func TestAStrayResultOfTheEnvironmentStays(t *testing.T) {
	keeps := once{contexts.Base{Trigger: eachTurn{}}, func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Messages}, nil
	}}
	a := newAgent(t, Config{Policy: scripted.New(echoing), Env: counting{tools: true}, Context: keeps})
	s, err := a.Start(t.Context(), rollout.Task{}, "0")
	require.NoError(t, err)
	s, err = a.Step(t.Context(), s)
	require.NoError(t, err)
	s, err = a.Compact(t.Context(), s.WithMessages(s.Messages.At(2)), "") // a second result of the same call
	require.NoError(t, err)
	assert.Equal(t, 4, s.Messages.Len())
}
