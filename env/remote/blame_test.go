package remote_test

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/env/internal/blametest"
	"focus/env/remote"
	"focus/internal/testkit/testproxy"
)

// conforms runs the suite. Each case reaches the server through a proxy of its own, which it can stop.
func conforms(t *testing.T, address string, hidden []string, connect func(string, remote.Config) (*remote.Env, error)) {
	blametest.Env(t, blametest.Kind[env.Env]{Hidden: hidden, New: func(t *testing.T, limit time.Duration) (env.Env, func()) {
		proxy := httptest.NewServer(testproxy.To(t, address))
		t.Cleanup(proxy.Close)
		e, err := connect(proxy.URL, remote.Config{Limits: env.Limits{CallTime: limit}})
		require.NoError(t, err)
		require.Empty(t, e.Abilities().Warnings())
		return opened(t, e, err), proxy.Close
	}})
}
