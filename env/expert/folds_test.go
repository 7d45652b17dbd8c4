package expert_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/env/expert"
	"focus/rollout"
)

// The summary depends only on the conversation in the prompt.
func TestFoldWritesWhatTheRecordHas(t *testing.T) {
	f, err := expert.New("notes", expert.Options{})
	require.NoError(t, err)
	fold := func(system, shown string) string {
		m, err := f.Fold([]rollout.Message{rollout.System(system), rollout.User(shown)})
		require.NoError(t, err)
		require.Empty(t, m.ToolCalls)
		return m.Content
	}
	const task = "[user]\nFind\nMilo.boss.food"
	for _, tc := range []struct{ name, record, want string }{
		{"nothing found yet", task, "none\nMilo.boss.food"},
		{"an id", task + "\n\n[assistant]\nMilo.boss.food\ncalls search {\"query\": \"Milo\"}\n\n[tool search]\nMilo=57", "Milo=57\nMilo.boss.food"},
		{"a note", task + "\n\n[tool read]\nMilo\nfood=rice\nboss=Ugo", "boss=Ugo\nUgo.food"},
		{"notes, then a note", task + "\n\n[user]\nRely on these.\n\nboss=Ugo\nUgo.food\n\n[tool read]\nUgo\nfood=stew", "food=stew\nstew"},
	} {
		t.Run(tc.name, func(t *testing.T) { require.Equal(t, tc.want, fold(contexts.DefaultInstruction, tc.record)) })
	}
}

func TestFamiliesThatDoNotFold(t *testing.T) {
	f, err := expert.New("calculator", expert.Options{})
	require.NoError(t, err)
	_, err = f.Fold(nil)
	require.ErrorContains(t, err, "the expert of calculator does not fold")
	f, err = expert.New("notes", expert.Options{})
	require.NoError(t, err)
	_, err = f.Fold(nil)
	require.ErrorContains(t, err, "no record in 0 messages")
}
