package replies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// counting is a model whose reply to any prompt is the ids 1000, 1001 and so on, up to a length.
type counting struct {
	length  int
	inexact bool
	err     error
	asked   []rollout.SamplingParams
}

func (m *counting) ask(begun []rollout.TokenID, sp rollout.SamplingParams) (rollout.Completion, *Full, error) {
	m.asked = append(m.asked, sp)
	c := rollout.Completion{Finish: rollout.FinishLength, Matched: -1, Exact: !m.inexact}
	for at := len(begun); at < m.length && len(c.Tokens) < sp.MaxTokens; at++ {
		c.Tokens = append(c.Tokens, rollout.TokenID(1000+at))
		c.Logprobs = append(c.Logprobs, -float32(at))
	}
	if len(begun)+len(c.Tokens) == m.length {
		c.Finish = rollout.FinishStop
		c.Matched = rollout.TokenID(999 + m.length)
	}
	c.Versions = []rollout.VersionSpan{{Version: "w", End: len(c.Tokens)}}
	return c, nil, m.err
}

func limited(limit int) rollout.SamplingParams {
	return rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: limit, Seed: 7}
}

// replyOf asks through the log, and leaves out the times.
func replyOf(ctx context.Context, l *Log, m *counting, sp rollout.SamplingParams) (rollout.Completion, error) {
	c, _, err := l.Generate(ctx, "task", rollout.NewTokens(1, 2, 3), sp, nil, m.ask)
	return rollout.Completion{Tokens: c.Tokens, Logprobs: c.Logprobs, Finish: c.Finish, Matched: c.Matched, Versions: c.Versions, Exact: c.Exact}, err
}

// reusing returns a log in dir that reuses a run which has asked the model once.
func reusing(t *testing.T, dir string, m counting, sp rollout.SamplingParams) *Log {
	other := t.TempDir()
	first := open(t, other)
	_, err := replyOf(t.Context(), first, &m, sp)
	require.NoError(t, err)
	require.NoError(t, first.Close())
	l := open(t, dir, other)
	l.OtherLimits = []int{9000}
	return l
}

func TestAReplyUnderAnotherLimitIsThatOfThePresentRequest(t *testing.T) {
	for _, length := range []int{1, 9, 10, 11, 30} {
		for _, was := range []int{1, 10, 37, 4096, 9000} {
			for _, now := range []int{2, 9, 11, 30, 1 << 30} {
				t.Run(fmt.Sprintf("%d ids under %d, now %d", length, was, now), func(t *testing.T) {
					sp := limited(now)
					sp.StopStrings = []string{"never"}
					sp.MaxRepeated = 64
					want, _, _ := (&counting{length: length}).ask(nil, sp)
					dir := t.TempDir()
					l := reusing(t, dir, counting{length: length}, limited(was))
					m := &counting{length: length}
					got, err := replyOf(t.Context(), l, m, sp)
					require.NoError(t, err)
					require.Equal(t, want, got)
					if was < min(length, now) {
						require.Len(t, m.asked, 1)
						require.Equal(t, now-was, m.asked[0].MaxTokens)
						require.NotEqual(t, sp.Seed, m.asked[0].Seed, "the rest must not repeat the random numbers of the beginning")
					} else {
						require.Empty(t, m.asked)
					}
					l.Finish("task")
					require.Equal(t, Counts{Replayed: 1, Reused: 1, Asked: int64(len(m.asked))}, l.Counts())
					require.NoError(t, l.Close())

					alone := open(t, dir)
					got, err = replyOf(t.Context(), alone, m, sp)
					require.NoError(t, err)
					require.Equal(t, want, got)
					require.Equal(t, Counts{Replayed: 1}, alone.Counts(), "the old run may be deleted")
				})
			}
		}
	}
}

func TestAnOutageLosesNoBeginningOfAReply(t *testing.T) {
	l := reusing(t, t.TempDir(), counting{length: 30}, limited(10))
	m := &counting{length: 30, err: errors.New("the server is gone")}
	_, err := replyOf(t.Context(), l, m, limited(50))
	require.Error(t, err)
	m.err = nil
	got, err := replyOf(t.Context(), l, m, limited(50))
	require.NoError(t, err)
	require.Len(t, got.Tokens, 30)
	require.Equal(t, m.asked[0], m.asked[1])
	require.Equal(t, 40, m.asked[1].MaxTokens)
}

func TestAReplyThatFillsTheWindowIsNotContinued(t *testing.T) {
	room := header.Window - 3
	l := reusing(t, t.TempDir(), counting{length: 500}, limited(room))
	m := &counting{length: 500}
	got, err := replyOf(t.Context(), l, m, limited(400))
	require.NoError(t, err)
	require.Len(t, got.Tokens, room)
	require.Empty(t, m.asked)
}

func TestOnlyTheLimitMayDiffer(t *testing.T) {
	l := reusing(t, t.TempDir(), counting{length: 5}, limited(10))
	sp := limited(20)
	sp.Seed++
	_, err := replyOf(t.Context(), l, &counting{length: 5}, sp)
	require.NoError(t, err)
	require.Equal(t, Counts{Asked: 1}, l.Counts())
}

func TestAChatReplyIsNeitherCutNorContinued(t *testing.T) {
	for _, c := range []struct {
		length, was, now int
		taken            bool
	}{{5, 10, 20, true}, {5, 10, 8, false}, {15, 10, 20, false}} {
		m := counting{length: c.length, inexact: true}
		l := reusing(t, t.TempDir(), m, limited(c.was))
		_, err := replyOf(t.Context(), l, &m, limited(c.now))
		require.NoError(t, err)
		require.Equal(t, !c.taken, slices.ContainsFunc(m.asked, func(sp rollout.SamplingParams) bool { return sp.MaxTokens == c.now }), "%+v", c)
		require.Equal(t, c.taken, l.Counts().Reused == 1, "%+v", c)
	}
}

func TestHasCutReply(t *testing.T) {
	for limit, want := range map[int]bool{4: true, 5: false} {
		dir := t.TempDir()
		l := open(t, dir)
		_, err := replyOf(t.Context(), l, &counting{length: 5}, limited(limit))
		require.NoError(t, err)
		require.NoError(t, l.Close())
		got, err := HasCutReply(dir)
		require.NoError(t, err)
		require.Equal(t, want, got, "limit %d", limit)
	}
}
