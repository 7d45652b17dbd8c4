package server

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/policy/internal/dialect"
	update "focus/policy/internal/weights"
	"focus/rollout"
)

// staysPaused is a host that always says that it is paused.
type staysPaused string

func (host staysPaused) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Host != string(host) || r.URL.Path != "/is_paused" {
		return nil, http.ErrSkipAltProtocol
	}
	return &http.Response{StatusCode: http.StatusOK, ContentLength: -1, Body: io.NopCloser(strings.NewReader(`{"is_paused": true}`))}, nil
}

func TestAReplicaThatStaysPausedKeepsNoRequest(t *testing.T) {
	for _, tc := range []struct {
		name    string
		timeout time.Duration
		other   string // the weights of the other replica after the update
	}{
		{"the other took the update", 0, "v2"},
		{"none took the update", 3 * time.Second, "v1"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				c.start("a", steady(), "v1")
				b := c.start("b", steady(), "v1")
				p := c.policy("a b", func(c *Config) { c.GenerateTimeout = tc.timeout })
				p.network.transport.(*http.Transport).RegisterProtocol("http", staysPaused("a"))
				p.fleet.all()[0].aborted.Store(true)
				time.AfterFunc(time.Second/2, func() { b.SetWeights(tc.other) })
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				require.Equal(t, "b:"+tc.other, play(ctx, t, p, 1))
			})
		})
	}
}

func TestPauseDoesNotWaitForAPausedServer(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.start("a", steady(), "v1")
		p := c.policy("a")
		p.network.transport.(*http.Transport).RegisterProtocol("http", staysPaused("a"))
		p.fleet.all()[0].aborted.Store(true)
		played := make(chan string, 1)
		go func() { played <- play(t.Context(), t, p, 1) }()
		time.Sleep(time.Second)
		require.True(t, p.Servers()[0].Paused)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		resume, err := p.pauser.pause(ctx)
		require.NoError(t, err)
		p.fleet.all()[0].aborted.Store(false)
		resume()
		require.Equal(t, "a:v1", <-played)
	})
}

// markedVersion returns a label with a mark, as a reply has it.
func markedVersion(name, mark string) rollout.PolicyVersion {
	return rollout.PolicyVersion(update.Label{Name: name, Mark: mark}.String())
}

func TestVersionerNamesSpansWithoutTheirMarks(t *testing.T) {
	f := fleetOf(replicasAt(t, nil, "a"))
	v := &versioner{fleet: f, served: f.served}
	w := &weights{label: "v2", name: "mine"}
	part := dialect.Piece{IDs: make([]rollout.TokenID, 3), Spans: []rollout.VersionSpan{
		{Version: markedVersion("v1", update.NewMark()), End: 1},
		{Version: markedVersion("v2", update.NewMark()), Start: 1, End: 3},
	}}
	require.NoError(t, v.nameSpans(t.Context(), f.all()[0], w, &part))
	require.Equal(t, []rollout.VersionSpan{{Version: "v1", End: 1}, {Version: "mine", Start: 1, End: 3}}, part.Spans)
}

func TestVersionerDropsAReplyWithoutTheProof(t *testing.T) {
	f := fleetOf(replicasAt(t, nil, "a"))
	a := f.all()[0]
	mark := update.NewMark()
	f.change(func(l *ledger) {
		l.adoptLoaded(&weights{label: "3", name: "3"}, nil, map[string]update.Label{a.conn.Name: {Name: "3", Mark: mark}})
	})
	v := &versioner{fleet: f, served: f.served}
	verify := func(label rollout.PolicyVersion) error {
		return v.verifyProof(t.Context(), a, proof(byMark+mark), &dialect.Piece{Spans: []rollout.VersionSpan{{Version: label, End: 1}}})
	}
	require.NoError(t, verify(markedVersion("3", mark)))
	require.Equal(t, "up", statesOf(f))
	require.ErrorIs(t, verify("default"), errReroute)
	require.Equal(t, "stale", statesOf(f))
}
