package engine

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/fault/secret"
	"focus/rollout"
)

func TestThePartOfARewardHasItsReportWithoutSecrets(t *testing.T) {
	secrets := secret.Of(secret.With(t.Context(), "a-Token-1234"))
	score := withoutSecrets(secrets, reward.Score{Report: "got a-Token-1234"})
	require.Equal(t, "got ***", Reward{}.part(rollout.State{}, score).Report)
}
