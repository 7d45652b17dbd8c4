package server_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/server"
)

// TestLive runs the suite of policies with real servers that have the embedded model.
// FOCUS_SERVER_KEY_ENV names the variable with their key, if they have one.
func TestLive(t *testing.T) {
	urls := strings.Fields(os.Getenv("FOCUS_SERVER_URLS"))
	if len(urls) == 0 {
		t.Skip("FOCUS_SERVER_URLS is not set")
	}
	for _, url := range urls {
		t.Run(url, func(t *testing.T) {
			c := server.Defaults()
			c.URL, c.Tokenizer = url, "../tinylm/model"
			c.APIKeyEnv = os.Getenv("FOCUS_SERVER_KEY_ENV")
			p, err := server.Open(t.Context(), c)
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, p.Close()) })
			require.NoError(t, p.Probe(t.Context()))
			t.Log(p.Abilities().Description.Capabilities)
			policytest.Run(t, func(*testing.T) policy.Policy { return p })
		})
	}
}
