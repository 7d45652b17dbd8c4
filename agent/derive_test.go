package agent

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/policy/scripted"
)

func TestTheLimitOfAReplyToTheTaskDoesNotCutTheNotesOfAFold(t *testing.T) {
	a := newAgent(t, Config{Policy: scripted.New(nil), Env: counting{}, MaxReplyTokens: 4})
	runner, err := a.Derive(counting{}, contexts.Derivation{MaxTokens: 16})
	require.NoError(t, err)
	fold, ok := runner.(*Agent)
	require.True(t, ok)
	assert.Equal(t, 16, fold.MaxReplyTokens())
}
