package group_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"focus/agent/group"
	"focus/env"
	"focus/internal/resume/replies"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
)

func TestPlayStopsAtTheFirstFinalFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gone := &policy.Error{Detail: "the server is gone"} // the engine does not repeat a failed request
		var calls, replied atomic.Int64
		c := sums()
		c.Agent.Policy = scripted.New(func(ctx context.Context, _ scripted.Call) ([]rollout.TokenID, error) {
			if calls.Add(1) == 1 {
				return nil, gone
			}
			select {
			case <-ctx.Done():
				return nil, ctx.Err()
			case <-time.After(time.Second):
				replied.Add(1)
				return append(scripted.Encode(step), scripted.IMEnd), nil
			}
		})
		_, err := must(group.New(t.Context(), c)).Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0))
		require.ErrorIs(t, err, gone)
		require.Zero(t, replied.Load())
	})
}

// hookedEnv calls before ahead of each step, and fails with its error.
type hookedEnv struct {
	env.Env
	space  rollout.Workspace
	before func() error
}

func (e hookedEnv) Reset(ctx context.Context, task rollout.Task) (env.Start, error) {
	start, err := e.Env.Reset(ctx, task)
	start.Session.Workspace = e.space
	return start, err
}

func (e hookedEnv) Step(ctx context.Context, s env.Session, action rollout.Action) (env.Session, *rollout.Transition, error) {
	if err := e.before(); err != nil {
		return s, nil, err
	}
	return e.Env.Step(ctx, s, action)
}

func TestASearchCannotHideTheErrorOfItsRollout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := errors.New("the disk is gone")
		c := sums()
		c.Agent.Env = hookedEnv{Env: c.Agent.Env, before: func() error { return broken }}
		c.Search = search.Func{PlannedRollouts: 1, Run: func(_ context.Context, tree *search.FuncTree) error {
			_, _ = tree.Expand(search.Fork{From: tree.Root.Times(1)})
			return errors.New("no rollout is good")
		}}
		_, err := must(group.New(t.Context(), c)).Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0))
		require.ErrorIs(t, err, broken)
	})
}

// sharedSpace counts what an environment keeps until the end of a task.
type sharedSpace struct {
	opened, ended atomic.Int64
}

func (w *sharedSpace) Open(_ context.Context, log *replies.Answers) error {
	w.opened.Add(1)
	log.AtEnd(func() { w.ended.Add(1) })
	return nil
}

func (w *sharedSpace) Fork() (rollout.Workspace, error) { return w, nil }
func (*sharedSpace) Close() error                       { return nil }
func (*sharedSpace) Discard()                           {}
func (*sharedSpace) Rest()                              {}
func (*sharedSpace) Forkable() bool                     { return true }

func TestPlayAlwaysEndsItsTask(t *testing.T) {
	for name, outcome := range map[string]error{"finished": nil, "broken": errors.New("broken"), "cancelled": context.Canceled} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			space := new(sharedSpace)
			c := sums()
			c.Agent.Env = hookedEnv{c.Agent.Env, space, func() error {
				if name == "cancelled" {
					cancel()
				}
				return outcome
			}}
			_, err := must(group.New(ctx, c)).Play(ctx, c.Agent.Env.Abilities().Task(1, 0))
			require.ErrorIs(t, err, outcome, name)
			require.Positive(t, space.opened.Load(), name)
			require.Equal(t, space.opened.Load(), space.ended.Load(), name)
		})
	}
}

// forwarder wraps a search without embedding it.
type forwarder struct{ inner search.Func }

func (forwarder) Name() string                          { return "forwarder" }
func (f forwarder) Traits() search.Traits               { return f.inner.Traits() }
func (f forwarder) Open(v *search.View) search.Selector { return f.inner.Open(v) }

type withoutTraits struct{ forwarder }

func (withoutTraits) Traits() search.Traits { return search.Traits{} }

func TestAWrapperMayForwardToAFunc(t *testing.T) {
	own := search.Func{PlannedRollouts: 2, Run: func(_ context.Context, tree *search.FuncTree) error {
		_, err := tree.Expand(search.Fork{From: tree.Root.Times(2)})
		return err
	}}
	play := func(wrapper search.Allocator) (*search.Tree, error) {
		s := own.Strategy()
		s.Passes[0].Allocator = wrapper
		c := sums()
		c.Search = s
		return must(group.New(t.Context(), c)).Play(t.Context(), c.Agent.Env.Abilities().Task(1, 0))
	}
	require.Len(t, must(play(forwarder{own})).Node(search.Root).Children(), 2)
	_, err := play(withoutTraits{forwarder{own}})
	require.ErrorContains(t, err, "lacks its traits")
}
