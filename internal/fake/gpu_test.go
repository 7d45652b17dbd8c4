package fake

import (
	"math"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestACacheSavesLatencyAndIsInTheMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(Config{Script: Steady(3), Cache: 1000, Latency: Latency{Fixed: time.Minute, PerToken: time.Second, PerPromptToken: time.Millisecond}})
		require.NoError(t, err)
		call := func(path, body string) string {
			w := httptest.NewRecorder()
			s.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodPost, path, strings.NewReader(body)))
			return w.Body.String()
		}
		for _, computed := range []time.Duration{40, 8} {
			began := time.Now()
			call("/v1/completions", `{"prompt":[`+strings.Repeat("7,", 40)+`7]}`)
			assert.Equal(t, time.Minute+3*time.Second+computed*time.Millisecond, time.Since(began))
		}
		assert.EqualValues(t, 32, s.Stats().CachedIDs)
		assert.Regexp(t, `(?s)queries_total\S* 82\n.*hits_total\S* 32\n.*cache_config_info.*kv_cache_size_tokens="992"`, call("/metrics", ""))
	})
}

func TestLogNormalRepliesAreAsLongInParts(t *testing.T) {
	script, err := logNormal("60,0,0.5", Config{})
	require.NoError(t, err)
	for _, part := range []int{1000, 16} {
		var sum, squares float64
		const replies = 1000
		for seed := range int64(replies) {
			r := Request{Prompt: []rollout.TokenID{1}, Seed: seed, MaxTokens: part, eos: 2}
			for !slices.Contains(r.Prompt, r.eos) {
				var out Reply
				script(&r, &out)
				r.Prompt = append(r.Prompt, out.Tokens[:min(part, len(out.Tokens))]...)
			}
			x := math.Log(float64(len(r.Prompt)-1) / 60)
			sum, squares = sum+x, squares+x*x
		}
		assert.InDelta(t, 0, sum/replies, 0.05, "parts of %d", part)
		assert.InDelta(t, 0.5, math.Sqrt(squares/replies), 0.05, "parts of %d", part)
	}
}
