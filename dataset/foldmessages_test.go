package dataset

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestTheMessagesOfAFoldAreReadBack(t *testing.T) {
	notes := fold(sampled(rollout.NewTokens(7), 8))
	notes.Fold = &rollout.FoldConversation{
		Messages: []rollout.Message{rollout.User(""), {Role: rollout.RoleAssistant, Reasoning: "cut \xc3"}},
		Contents: [][]string{{"<", "hello", ">"}, {"cut \xc3"}},
		Tools:    []rollout.ToolSchema{{Name: "store"}},
	}
	rows, err := Build(chains("t", state(sampled(rollout.NewTokens(1), 2), notes, done(sampled(rollout.NewTokens(3), 4), 1))))
	require.NoError(t, err)

	written, err := marshal(rows.Samples[1].Info)
	require.NoError(t, err)
	require.NotContains(t, string(written), "hello")
	var read Sample
	require.NoError(t, json.Unmarshal(written, &read.Info))
	again, err := marshal(read.Info)
	require.NoError(t, err)
	require.Equal(t, string(written), string(again), "verify compares these")

	got, err := read.WithFoldMessages(rows.Samples)
	require.NoError(t, err)
	require.JSONEq(t, `[{"role": "user", "content": "<hello>"}, {"role": "assistant", "content": "cut \ufffd", "reasoning_content": "cut \ufffd"}]`, string(got.Messages))
	require.Contains(t, string(got.Tools), `"store"`)
}

func TestARowThatEndsWithAFoldInPlace(t *testing.T) {
	// The environment has written the second message of the assistant, so the positions do not follow from the row.
	all := []rollout.Message{
		rollout.User("hello"), rollout.Assistant("x"), rollout.Assistant("given"), rollout.Assistant("y"),
		rollout.User("unread"), rollout.User("take notes"), rollout.Assistant("bad"), rollout.User("again"), rollout.Assistant("good"),
	}
	build := func(change func(*rollout.Turn)) *Sample {
		first := sampled(rollout.NewTokens(1), 2)
		second := sampled(after(first, 3), 4)
		second.Covers = 4
		s := state(first, second).WithMessages(all[2:5]...)
		for _, end := range []int{7, 9} {
			notes := fold(sampled(after(s.Last(), 5), 6))
			notes.InPlace = true
			notes.Fold = &rollout.FoldConversation{}
			for _, m := range all[:end] {
				notes.Fold.Messages = append(notes.Fold.Messages, rollout.Message{Role: m.Role})
				notes.Fold.Contents = append(notes.Fold.Contents, []string{m.Content})
			}
			change(notes)
			s = s.WithTurn(notes)
		}
		rows, err := Build(chains("t", s.WithTurn(done(sampled(rollout.NewTokens(7), 8), 1))))
		require.NoError(t, err)
		require.Len(t, rows.Samples, 2)
		return rows.Samples[0]
	}
	requireReplies := func(s *Sample, messages []rollout.Message, positions ...int) {
		t.Helper()
		got, err := s.Conversation()
		require.NoError(t, err)
		require.Equal(t, messages, got)
		require.Equal(t, positions, s.ReplyPositions(got))
	}
	withFold := func(s *Sample) *Sample {
		whole, err := s.WithFoldMessages([]*Sample{s})
		require.NoError(t, err)
		return whole
	}

	row := build(func(*rollout.Turn) {})
	requireReplies(withFold(row), all, 1, 3, 6, 8)
	requireReplies(row, all[:4], 1, 3, -1, -1)
	require.Equal(t, KindTask, row.Kind)
	require.Equal(t, []int8{0, 1, 0, 1, 0, 1, 0, 1}, row.LossMask)
	require.Len(t, row.Info.Volatile.Fold.Contents, 5, "the messages of the row are not stored twice")

	refused := build(func(notes *rollout.Turn) { notes.Accepted = false })
	requireReplies(withFold(refused), all[:4], 1, 3, -1, -1)

	edited := build(func(notes *rollout.Turn) { notes.Fold.Contents[2] = []string{"edited"} })
	all[2].Content = "edited"
	requireReplies(withFold(edited), all, 1, 3, 6, 8)

	for _, shared := range []int{-1, 5} {
		row.Info.Volatile.Fold.Shared = shared
		_, err := row.WithFoldMessages([]*Sample{row})
		require.ErrorContains(t, err, "with a row that has 4")
	}
}
