package openenv_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env/openenv"
	"focus/internal/fault/blame"
	"focus/internal/testkit/openenvtest"
	"focus/rollout"
)

func TestRequiredFieldsDecideTheAction(t *testing.T) {
	// As in OpenSpiel, the only text field is optional.
	e := open(t, &openenvtest.Server{Action: `{"properties":{"word":{"type":"integer"},"game_name":{"type":"string"}},"required":["word"]}`}, openenv.Config{})
	require.Equal(t, "3", step(t, e, begin(t, e).Session, rollout.Text{Content: "3"}).Observations[0].Content)

	const both = `{"properties":{"word":{"type":"string","description":"a < b"},"n":{"type":"integer"}},"required":["word","n"]}`
	require.Equal(t, both, string(open(t, &openenvtest.Server{Action: both}, openenv.Config{}).Abilities().Tools[0].Parameters))
}

func TestAnExceptionIsAFailure(t *testing.T) {
	e := open(t, &openenvtest.Server{}, openenv.Config{})
	_, _, err := e.Step(t.Context(), begin(t, e).Session, rollout.Text{Content: "raise"})
	require.Equal(t, blame.Infrastructure, blame.Of(err))
	require.ErrorContains(t, err, "env.exceptions")
}
