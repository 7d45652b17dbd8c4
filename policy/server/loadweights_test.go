package server

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fake"
)

// adminRoutes answers the routes that a fake server lacks.
type adminRoutes map[string]func()

func (routes adminRoutes) RoundTrip(r *http.Request) (*http.Response, error) {
	act := routes[r.URL.Path]
	if act == nil {
		return nil, http.ErrSkipAltProtocol
	}
	act()
	return &http.Response{StatusCode: http.StatusOK, ContentLength: -1, Body: io.NopCloser(strings.NewReader(`{}`))}, nil
}

func checkpointFolder(t *testing.T) string {
	folder := t.TempDir()
	require.NoError(t, os.CopyFS(folder, os.DirFS("../tinylm/model")))
	require.NoError(t, os.Remove(filepath.Join(folder, "tokenizer.json")))
	return folder
}

func TestARequestDuringAnUpdateCountsForTheNewWeights(t *testing.T) {
	folder := checkpointFolder(t)
	inCluster(t, func(t *testing.T, c *cluster) {
		a := c.start("a", fake.Config{}, "v1")
		p := c.policy("a", func(c *Config) { c.TrustWeights = true })
		played := make(chan string, 1)
		p.network.transport.(*http.Transport).RegisterProtocol("http", adminRoutes{
			"/pause":          func() { go func() { played <- play(t.Context(), t, p, 1) }() },
			"/collective_rpc": func() { time.Sleep(5 * time.Second); a.SetWeights("v2") },
			"/resume":         func() { assert.Empty(t, played) },
		})
		require.NoError(t, p.LoadWeights(t.Context(), folder, "v2"))
		require.Equal(t, "a:v2", <-played)
	})
}

func TestAnUpdateBringsBackAReplicaThatHadOtherWeights(t *testing.T) {
	folder := checkpointFolder(t)
	inCluster(t, func(t *testing.T, c *cluster) {
		a := c.start("a", fake.Config{}, "v1")
		p := c.policy("a", func(c *Config) { c.TrustWeights = true })
		p.network.transport.(*http.Transport).RegisterProtocol("http", adminRoutes{
			"/pause":          func() {},
			"/collective_rpc": func() { a.SetWeights("v2") },
			"/resume":         func() { p.fleet.eject(p.fleet.all()[0], errors.New("has other weights")) },
		})
		require.NoError(t, p.LoadWeights(t.Context(), folder, "v2"))
		require.Equal(t, "up", p.Servers()[0].State)
		require.Equal(t, "a:v2", play(t.Context(), t, p, 1))
	})
}

func TestWeightLoaderLoadsEachServerAndNamesTheWeights(t *testing.T) {
	folder := checkpointFolder(t)
	onFarm(t, func(t *testing.T, machines *farm, f *fleet) {
		ob := observerOf(t, f)
		wl := &weightLoader{
			fleet: f, model: ob.sender.model, served: f.served, pauser: ob.sender.pauser, monitor: monitorOf(ob), tracker: trackerOf(ob),
			background: ob.background, network: network{transport: machines}, trustWeights: true,
		}
		require.Error(t, wl.updateWeights(t.Context(), t.TempDir(), "v1", nil), "the folder has no checkpoint")
		machines.with("a b", func(m *machine) { assert.Equal(t, "first", m.weights) })

		require.NoError(t, wl.updateWeights(t.Context(), folder, "v1", nil))
		machines.with("a b", func(m *machine) { assert.Equal(t, filepath.Base(folder), m.weights) })
		require.EqualValues(t, "v1", f.served.version())
		require.Equal(t, "up up", statesOf(f))
	})
}
