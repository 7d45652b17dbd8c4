package server

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	fakeserver "focus/internal/fake"
	"focus/rollout"
)

func TestATrainingWarnsOfACacheThatMayNotBeEmptied(t *testing.T) {
	for _, c := range []struct {
		name, size, backend string
		externalQueries     int
		warns               bool
	}{
		{"no offload", "None", "native", 0, false},
		{"vLLM's own offload", "8.0", "native", 9, false},
		{"LMCache", "8.0", "lmcache", 9, true},
		{"another connector", "None", "native", 9, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newServer(t, withAlternatives(rollout.LogprobsRaw))
			s.routes["/metrics"] = fmt.Sprintf("vllm:num_requests_running{} 0\nvllm:external_prefix_cache_queries_total{} %d\n"+
				"vllm:cache_config_info{kv_offloading_backend=%q,kv_offloading_size=%q} 1.0\n", c.externalQueries, c.backend, c.size)
			var notice strings.Builder
			p := probed(t, s, func(cfg *Config) { cfg.Notice = &notice })
			require.NoError(t, p.Abilities().Backend.Train(t.Context(), "0"))
			require.NoError(t, p.Close())
			require.Equal(t, c.warns, strings.Contains(notice.String(), "cache of older weights"), notice.String())
		})
	}
}

func TestRoutedExpertsAreRefusedFromAnSGLangThatOffloads(t *testing.T) {
	for _, c := range []struct {
		info, array string
		refused     bool
	}{
		{`{"enable_hierarchical_cache": true}`, rollout.ArrayRoutedExperts, true},
		{`{"enable_lmcache": true}`, rollout.ArrayRoutedExperts, true},
		{`{"enable_hierarchical_cache": true}`, rollout.ArraySamplingMask, false},
		{`{}`, rollout.ArrayRoutedExperts, false},
	} {
		t.Run(c.array+c.info, func(t *testing.T) {
			inner, err := fakeserver.New(fakeserver.Config{SGLang: true, Experts: fakeserver.Experts{Layers: 3, PerToken: 2, Count: 8}})
			require.NoError(t, err)
			srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/server_info" {
					_, _ = io.WriteString(w, c.info) // the client would report it
					return
				}
				inner.ServeHTTP(w, r)
			}))
			t.Cleanup(srv.Close)
			p := newPolicy(t, config(srv.URL))
			require.NoError(t, p.Probe(t.Context()))
			sp := sampling(2)
			sp.TopK = 3
			sp.Arrays = []string{c.array}
			err = p.fleet.all()[0].probeResult.Load().checkGivesArrays(sp)
			if c.refused {
				require.ErrorContains(t, err, "wrong routed experts")
			} else {
				require.NoError(t, err)
			}
		})
	}
}
