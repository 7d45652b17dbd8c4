package doctor_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/doctor"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/policy/server"
	"focus/policy/tinylm"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// cacheSetup is what a server says about its cache. The stage `engines` of CI has real servers.
type cacheSetup struct {
	// metrics are those of a vLLM, and info is the description of an SGLang.
	metrics, info string
	// cached is the count in each reply.
	cached int
}

func vllmMetrics(prefixCaching, offloadSize, backend string, externalQueries int) string {
	return fmt.Sprintf(`vllm:num_requests_running{engine="0"} 0.0
vllm:external_prefix_cache_queries_total{engine="0"} %d.0
vllm:cache_config_info{block_size="16",enable_prefix_caching=%q,engine="0",kv_offloading_backend=%q,kv_offloading_size=%q,num_gpu_blocks="100"} 1.0
`, externalQueries, prefixCaching, backend, offloadSize)
}

// serve starts such a server, and returns the policy section for it.
func (s cacheSetup) serve(t *testing.T) server.Config {
	tok, err := tokenizer.LoadFS(tinylm.Bundled())
	require.NoError(t, err)
	end, _ := tok.ID("<|im_end|>")
	inner, err := fake.New(fake.Config{
		EOS: end, Vocab: tok.VocabSize(), SGLang: s.info != "",
		Encode: func(text string) []rollout.TokenID { return tok.Encode(nil, text) },
		Script: func(r *fake.Request, out *fake.Reply) {
			fake.Chain(32)(r, out)
			out.Cached = s.cached
		},
	})
	require.NoError(t, err)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if text := map[string]string{"/metrics": s.metrics, "/server_info": s.info}[r.URL.Path]; text != "" {
			_, _ = io.WriteString(w, text) // the client would report it
			return
		}
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(srv.Close)
	c := server.Defaults()
	c.URL = srv.URL
	c.Tokenizer = "../../../../policy/tinylm/model"
	return c
}

func TestAdviceOnTheCacheIsGivenOnlyWhereItApplies(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct {
		name  string
		setup cacheSetup
		// want has a part of the advice, by finding.
		want map[string]string
	}{
		{"vLLM's defaults", cacheSetup{metrics: vllmMetrics("True", "None", "native", 0)}, map[string]string{"cache hits": "--enable-prompt-tokens-details", "offload": "--kv-offloading-size"}},
		{"vLLM with all flags", cacheSetup{metrics: vllmMetrics("True", "8.0", "native", 9), cached: 1}, nil},
		{"vLLM without a prefix cache", cacheSetup{metrics: vllmMetrics("False", "None", "native", 0)}, map[string]string{"KV cache": "--enable-prefix-caching"}},
		{"vLLM with a connector", cacheSetup{metrics: vllmMetrics("True", "None", "native", 9), cached: 1}, map[string]string{"offload": "cache_salt"}},
		{"vLLM with LMCache", cacheSetup{metrics: vllmMetrics("True", "8.0", "lmcache", 9), cached: 1}, map[string]string{"offload": "cache_salt"}},
		{"vLLM without metrics", cacheSetup{cached: 1}, nil},
		{"SGLang's defaults", cacheSetup{info: `{"max_total_num_tokens": 1600, "hicache_storage_backend": null}`}, map[string]string{"offload": "--enable-hierarchical-cache"}},
		{"SGLang with offload", cacheSetup{info: `{"max_total_num_tokens": 1600, "enable_hierarchical_cache": true}`}, nil},
		{"SGLang with a store", cacheSetup{info: `{"enable_hierarchical_cache": true, "hicache_storage_backend": "file"}`}, map[string]string{"offload": "cache_salt"}},
		{"SGLang without a prefix cache", cacheSetup{info: `{"max_total_num_tokens": 1600, "disable_radix_cache": true}`}, map[string]string{"KV cache": "--disable-radix-cache"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, err := doctor.ExamineServer(t.Context(), c.setup.serve(t))
			require.NoError(t, err)
			require.Equal(t, "server", r.Kind, "advice does not change the verdict: %v", r.Findings)
			advice := map[string]string{}
			for _, f := range r.Findings {
				advice[f.Name] = f.Advice
			}
			for _, name := range []string{"KV cache", "cache hits", "offload"} {
				assert.Contains(t, advice[name], c.want[name], name)
				assert.Equal(t, c.want[name] == "", advice[name] == "", "%s: %s", name, advice[name])
			}
		})
	}
}
