package job

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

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

func TestAGivenPartIsLeftOpen(t *testing.T) {
	l := &Live{Plan: &Plan{parts: map[config.Section]any{}}}
	var closed []string
	for name, section := range map[string]config.Section{"own": {Kind: "own"}, "lent": l.Plan.lend("env", "a part")} {
		l.closeLater(section, func() error {
			closed = append(closed, name)
			return nil
		})
	}
	require.NoError(t, l.Close())
	require.Equal(t, []string{"own"}, closed)
}
