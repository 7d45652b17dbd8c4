package agent

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

// The log is not searched for the notes of Summarize itself, but a wrapper of it can return them again.
func TestNotesThatAWrapperReturnsAgainJoinTheLogOnce(t *testing.T) {
	notes, err := contexts.NewSummarize(contexts.SummarizeConfig{})
	require.NoError(t, err)
	server := &noting{notes: []string{"good"}}
	a := newAgent(t, Config{Policy: scripted.New(server.reply), Env: counting{tools: true}, Context: &keepingNotes{Summarize: notes}})
	s, err := a.Start(t.Context(), rollout.Task{ID: "t"}, "0")
	require.NoError(t, err)
	s, err = a.Advance(t.Context(), s)
	require.NoError(t, err)
	for range 2 {
		s, err = a.Compact(t.Context(), s, "")
		require.NoError(t, err)
	}
	assert.Equal(t, 2, s.Compactions)
	assert.Equal(t, 1, s.Tagged(rollout.TagFold))
}

// keepingNotes answers each compaction with the result of the first.
type keepingNotes struct {
	*contexts.Summarize
	first contexts.Result
}

func (m *keepingNotes) Compact(ctx context.Context, c contexts.Compaction) (_ contexts.Result, err error) {
	if m.first.Turns == nil {
		m.first, err = m.Summarize.Compact(ctx, c)
	}
	return m.first, err
}
