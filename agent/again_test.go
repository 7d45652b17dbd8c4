package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// reader asks for one note for each chunk, after the first reply. Its trigger fires only before the first chunk.
type reader struct {
	contexts.Base
	chunks int
	// edit may change the result for a chunk, which counts from 1.
	edit func(chunk int, res *contexts.Result) error
}

func (reader) ShouldCompact(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	return s.TurnsTaken() == 1 && s.ContextData("read") == nil
}

func (m reader) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	read, _ := c.Rollout.ContextData("read").(int)
	read++
	turn, err := c.AskOne(ctx, say(fmt.Sprint("n", read)))
	if err != nil {
		return contexts.Result{}, err
	}
	res := contexts.Result{
		Messages: append(c.Seed, rollout.User(turn.Reply.Content)), Data: map[string]any{"read": read}, Again: read < m.chunks,
	}
	if m.edit != nil {
		err = m.edit(read, &res)
	}
	return res, err
}

type immutableCounting struct{ counting }

func (e immutableCounting) Abilities() env.Abilities {
	can := e.counting.Abilities()
	can.Immutable = true
	return can
}

func readingAgent(t *testing.T, c Config, managers ...contexts.Manager) *Agent {
	list, err := contexts.Combine(managers...)
	require.NoError(t, err)
	c.Policy = scripted.New(echoing)
	c.Env = immutableCounting{counting{tools: true}}
	c.Context = list
	return newAgent(t, c)
}

// story has the text of each fold turn, and "task" for each other turn.
func story(s rollout.State) (words []string) {
	for turn := range s.Turns() {
		if turn.Tag == rollout.TagFold {
			words = append(words, turn.Reply.Content)
		} else {
			words = append(words, "task")
		}
	}
	return words
}

func TestEachCallOfAChainIsAFold(t *testing.T) {
	at := func(chunk int, change func(*contexts.Result) error) func(int, *contexts.Result) error {
		return func(now int, res *contexts.Result) error {
			if now != chunk {
				return nil
			}
			return change(res)
		}
	}
	unchanged := func(res *contexts.Result) error {
		res.Unchanged = true
		return nil
	}
	whole := []string{"task", "n1", "n2", "n3", "n4", "task"}
	for name, c := range map[string]struct {
		Config
		edit         func(int, *contexts.Result) error
		want         []string
		folds, steps int
	}{
		"all share one step":        {want: whole, folds: 4, steps: 3},
		"before the final answer":   {Config: Config{MaxSteps: 2}, want: whole, folds: 4, steps: 3},
		"the first changes nothing": {edit: at(1, unchanged), want: whole, folds: 3, steps: 3},
		"the last changes nothing":  {edit: at(4, unchanged), want: whole, folds: 3, steps: 3},
		"one declines": {
			edit: at(2, func(*contexts.Result) error { return contexts.ErrDeclined }),
			want: []string{"task", "n1", "n2", "task"}, folds: 1, steps: 3,
		},
		"one has unusable notes": {
			Config: Config{MaxFoldFailures: 1},
			edit:   at(2, func(*contexts.Result) error { return &contexts.IncompleteError{} }),
			want:   []string{"task", "n1", "n2"}, folds: 1, steps: 2,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := playTask(t, readingAgent(t, c.Config, reader{chunks: 4, edit: c.edit}))
			require.Equal(t, c.want, story(s))
			require.Equal(t, c.folds, s.Folds())
			require.Equal(t, c.folds, s.Rewrites.Len())
			require.Equal(t, c.steps, s.Steps())
			_, seeds := askedIn(s)
			slices.Sort(seeds)
			require.Len(t, slices.Compact(slices.Clone(seeds)), len(seeds))
		})
	}
}

func TestTheLimitOfTokensEndsAChainWithoutAReply(t *testing.T) {
	first := playTask(t, readingAgent(t, Config{}, reader{chunks: 1}))
	limit := first.Generated() + 20
	s := playTask(t, readingAgent(t, Config{MaxRolloutTokens: limit, MaxFoldFailures: 1}, reader{chunks: 100}))
	require.True(t, s.Truncated)
	require.LessOrEqual(t, s.Generated(), limit)
	require.Greater(t, s.Folds(), 1)
	require.Equal(t, 1, s.TurnsTaken())
}

func TestOtherManagersWaitForTheEndOfAChain(t *testing.T) {
	before := once{compact: func(_ context.Context, c *contexts.Compaction) (contexts.Result, error) {
		return contexts.Result{Messages: c.Seed}, nil
	}}
	after := everyTurn{compact: func(ctx context.Context, c *contexts.Compaction) (contexts.Result, error) {
		if c.Rollout.Len() == 0 {
			return contexts.Result{}, contexts.ErrDeclined
		}
		_, err := c.AskOne(ctx, say("after"))
		return contexts.Result{Unchanged: true}, err
	}}
	s := playTask(t, readingAgent(t, Config{}, before, reader{chunks: 3}, after))
	require.Equal(t, []string{"task", "n1", "n2", "n3", "after", "task"}, story(s))
}

// everyTurn is a manager whose trigger always fires.
type everyTurn once

func (everyTurn) ShouldCompact(rollout.State, policy.Prompt, contexts.Agent) bool { return true }

func (m everyTurn) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	return m.compact(ctx, &c)
}

func TestAForkGoesOnReadingFromItsChunk(t *testing.T) {
	task := playTask(t, readingAgent(t, Config{}, reader{chunks: 1})).Task
	a := readingAgent(t, Config{}, reader{chunks: 3})
	path, err := a.Play(t.Context(), Expansion{Task: task, Branch: "0", Keep: true})
	require.NoError(t, err)
	require.Len(t, path, 3+1, "a node for each chunk, and the end")
	_, seeds := askedIn(path[3].State)
	for i, from := range path[:3] {
		fork, err := a.Play(t.Context(), Expansion{Task: task, From: &from.State, Branch: fmt.Sprint("0.", i)})
		require.NoError(t, err)
		end := fork[len(fork)-1].State
		require.Equal(t, []string{"task", "n1", "n2", "n3", "task"}, story(end))
		require.Equal(t, 3, end.Steps())
		_, own := askedIn(end)
		for chunk, seed := range own {
			require.Equal(t, chunk <= i, seed == seeds[chunk], "only the chunks before the fork are shared")
		}
	}
}

func TestCompactByHandMakesAllCallsOfAChain(t *testing.T) {
	ended := playTask(t, readingAgent(t, Config{}, contexts.AppendOnly{}))
	s, err := readingAgent(t, Config{}, reader{chunks: 3}).Compact(t.Context(), ended, "")
	require.NoError(t, err)
	require.Equal(t, "n3", s.Messages.At(s.Messages.Len()-1).Content)
}

func TestCompactByHandLeavesAChainThatTheTemplateRefuses(t *testing.T) {
	refusals := 0
	a := readingAgent(t, Config{}, reader{chunks: 3, edit: func(chunk int, _ *contexts.Result) error {
		if chunk < 2 {
			return nil
		}
		refusals++
		require.Equal(t, 1, refusals, "the rollout has ended")
		return &policy.TemplateError{Err: errors.New("roles must alternate")}
	}})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Compact(t.Context(), s, "")
	require.NoError(t, err)
	require.Equal(t, rollout.StopRefused, s.Stop)
}

func TestAnEndlessChainIsAnErrorThatNamesTheLimit(t *testing.T) {
	calls := 0
	a := readingAgent(t, Config{}, everyTurn{compact: func(context.Context, *contexts.Compaction) (contexts.Result, error) {
		calls++
		return contexts.Result{Unchanged: true, Again: true}, nil
	}})
	_, err := a.Play(t.Context(), Expansion{Task: rollout.Task{ID: "t"}, Branch: "0"})
	require.ErrorContains(t, err, "at most 10000 times")
	require.Equal(t, blame.Refused, blame.Of(err))
	require.Equal(t, 10_000, calls)
}
