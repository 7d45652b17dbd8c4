package server

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// These messages of vLLM 0.36.0 are from _reject_add_while_paused in v1/engine/core.py, and QueueOverflowError in
// exceptions.py. Both come with status 503.
const (
	pausedMessage = "Generation is paused. Please retry after it resumes."
	busyMessage   = "The engine is currently busy and cannot accept new requests. " +
		"Please try again later or on a different instance."
)

// turnsAway lets the host a answer each request for tokens with status 503 for some time.
type turnsAway struct {
	message string
	until   time.Time
}

func (s turnsAway) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Host != "a" || r.Method != http.MethodPost || time.Now().After(s.until) {
		return nil, http.ErrSkipAltProtocol
	}
	text := fmt.Sprintf(`{"error":{"message":%q,"type":"ServiceUnavailableError","param":null,"code":503}}`, s.message)
	body := io.NopCloser(strings.NewReader(text))
	return &http.Response{StatusCode: http.StatusServiceUnavailable, ContentLength: -1, Body: body}, r.Body.Close()
}

func TestAPausedServerIsNotAFullOne(t *testing.T) {
	for _, tc := range []struct {
		name, message string
		paused        bool
	}{
		{"paused", pausedMessage, true},
		{"full", busyMessage, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				c.start("a", steady(), "v1")
				p := c.policy("a", func(c *Config) { c.Retries = 1000 })
				before := p.Servers()[0]
				p.network.transport.(*http.Transport).RegisterProtocol("http", turnsAway{tc.message, time.Now().Add(75 * time.Second)})
				played := make(chan string, 1)
				go func() { played <- play(t.Context(), t, p, 8) }()
				time.Sleep(time.Minute)
				during := p.Servers()[0]
				require.Equal(t, "a:v1", <-played)
				after := p.Servers()[0]

				require.Equal(t, tc.paused, during.Paused)
				require.Equal(t, tc.paused, during.Limit >= before.Limit, "from %d to %d", before.Limit, during.Limit)
				require.False(t, after.Paused)
				require.Equal(t, tc.paused, after.Failed == 0, "%d failed", after.Failed)
			})
		})
	}
}

func TestAnotherReplicaTakesWhatAPausedOneTurnsAway(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady(), "v1")
		c.start("b", steady(), "v1")
		p := c.policy("a b")
		p.network.transport.(*http.Transport).RegisterProtocol("http", turnsAway{pausedMessage, time.Now().Add(time.Hour)})
		require.Equal(t, "b:v1", play(t.Context(), t, p, 8))
		require.Positive(t, p.Servers()[0].Requests)
		require.Zero(t, p.Servers()[0].Failed)
	})
}
