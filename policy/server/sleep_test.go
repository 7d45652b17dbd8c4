package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestServersMaySleepAfterTheLastReply(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		a := c.start("a", steady())
		p := c.policy("a")
		require.True(t, p.Capabilities().Score)
		require.NoError(t, p.Abilities().Backend.SetVersion("1"))
		require.Equal(t, "a:1", play(t.Context(), t, p, 8))
		sent := a.Stats().Requests
		time.Sleep(time.Minute)
		require.Equal(t, sent, a.Stats().Requests)
	})
}
