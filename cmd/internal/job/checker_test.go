package job

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/internal/batch/engine"
	"focus/policy"
	"focus/rollout"
)

func TestTheCheckerRefusesATreeInAnEnvironmentThatCannotBranch(t *testing.T) {
	p := parsed(t)
	s := sourcesOf(p)[0]
	s.agent.Context = contexts.AppendOnly{}
	ck := sourceChecker{plan: p, algorithm: algorithmOf(t, p)}
	require.NoError(t, ck.checkStrategy(s))
	ck.algorithm.Strategy = branching()
	require.ErrorContains(t, ck.checkStrategy(s), "can only start at the beginning")
}

func TestTheCheckerRefusesPicturesThatAPartCannotSee(t *testing.T) {
	p := parsed(t)
	s := sourcesOf(p)[0]
	ck := sourceChecker{plan: p, algorithm: &Algorithm{}, model: &OpenModel{}}
	require.NoError(t, ck.checkPictures(t.Context(), s))

	s.Tasks.(taskList)[3].Messages = []rollout.Message{rollout.User("What is this?").WithPicture(rollout.Picture{Width: 1, Height: 1})}
	require.ErrorContains(t, ck.checkPictures(t.Context(), s), policy.ErrNoPictures.Error())

	ck.model.Can.CheckPictures = func(context.Context) error { return nil }
	require.NoError(t, ck.checkPictures(t.Context(), s))

	ck.algorithm.Values.Values = func(context.Context, []rollout.State) []*float64 { return nil }
	require.ErrorContains(t, ck.checkPictures(t.Context(), s), engine.ErrBlindValues.Error())
}
