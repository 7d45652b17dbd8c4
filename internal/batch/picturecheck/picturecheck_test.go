package picturecheck

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

func TestOnlyAnAnswerThatLastsIsKept(t *testing.T) {
	refused := blame.Mark(blame.Refused, errors.New("status 400"))
	gone := blame.Mark(blame.Gone, errors.New("no server"))
	vision := policy.Abilities{ExactTokens: true, PictureIDs: []rollout.TokenID{9}}
	for name, c := range map[string]struct {
		can          policy.Abilities
		answer, want error
		asked        int
	}{
		"a text model on a server":   {policy.Abilities{ExactTokens: true}, policy.ErrNoPictures, env.ErrTextOnly, 0},
		"a text model behind an API": {policy.Abilities{}, refused, env.ErrTextOnly, 1},
		"a proof":                    {vision, nil, nil, 1},
		"no proof":                   {vision, policy.ErrNoPictures, policy.ErrNoPictures, 1},
		"a server that refuses":      {vision, refused, refused, 2},
		"an outage":                  {policy.Abilities{}, gone, gone, 2},
	} {
		asked := 0
		c.can.CheckPictures = func(context.Context) error {
			asked++
			return c.answer
		}
		var check Check
		for range 2 {
			assert.ErrorIs(t, check.Ask(t.Context(), &c.can), c.want, name)
		}
		assert.Equal(t, c.asked, asked, name)
	}
}
