package job

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/config"
)

func TestClosersRunBackwardsAndGoOnAfterAnError(t *testing.T) {
	var closed []string
	errBusy := errors.New("busy")
	closing := func(name string, err error) func() error {
		return func() error {
			closed = append(closed, name)
			return err
		}
	}
	var c closers
	c.add(closing("python", nil))
	c.add(nil)
	c.addForLast(closing("log", nil))
	c.add(closing("policy", errBusy))
	require.ErrorIs(t, c.close(), errBusy)
	require.Equal(t, []string{"policy", "python", "log"}, closed)
}

func TestClosersLeaveABorrowedKindOpen(t *testing.T) {
	r := NewRegistry()
	build := func(Deps, none) (env.Env, error) { return nil, nil }
	Register(&r.Envs, Kind{Name: "own"}, build)
	Register(&r.Envs, Kind{Name: "lent", Borrowed: true}, build)
	var closed []string
	var c closers
	for _, kind := range []string{"own", "lent"} {
		c.addUnlessBorrowed(&r.Envs, config.Section{Kind: kind}, func() error {
			closed = append(closed, kind)
			return nil
		})
	}
	require.NoError(t, c.close())
	require.Equal(t, []string{"own"}, closed)
}
