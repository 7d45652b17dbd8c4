package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/env"
	"focus/env/calculator"
	"focus/internal/testkit/slowtest"
	"focus/policy/server"
	"focus/rollout"
)

// docs/reference/operation.md says how often the policy sends one request, and how often the job plays
// one rollout. When a server is down, only the policy tries again. When an environment
// breaks, the job plays the rollout again with the replies that it has.
func TestRequestIsSentAsOftenAsTheDocumentSays(t *testing.T) {
	slowtest.Mark(t)
	text, err := os.ReadFile(repository + "/docs/reference/operation.md")
	require.NoError(t, err)
	require.Contains(t, string(text), "focus sends one request to a model's server at most 9 times.")
	require.Contains(t, string(text), "If the environment of a rollout breaks, the job runs the rollout again, at most 3 times in all.")
	require.Equal(t, 8, server.Defaults().Retries)

	target, err := url.Parse(served(t))
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	var broken atomic.Bool
	var mu sync.Mutex
	sent := map[string]int{}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var request struct {
			Prompt json.RawMessage `json:"prompt"`
			Seed   json.Number     `json:"seed"`
		}
		_ = json.NewDecoder(bytes.NewReader(body)).Decode(&request)
		if len(request.Prompt) > 0 {
			mu.Lock()
			sent[string(request.Prompt)+request.Seed.String()]++
			mu.Unlock()
		}
		if broken.Load() {
			http.Error(w, "broken", http.StatusInternalServerError)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	defer srv.Close()
	for name, manager := range map[string]string{"plain": "append_only", "folds": "{kind: prefix_summary, window: 550, reserve_tokens: 350, keep_recent_tokens: 5}"} {
		t.Run(name, func(t *testing.T) {
			broken.Store(false)
			plan, err := job.Load(cmd.Builtin(), quickstart, []string{
				"policy={kind: vllm, url: " + srv.URL + ", tokenizer: " + modelDir + ", retries: 2, backoff: 1ms}",
				"context=" + manager, "tasks.count=2", "search.size=2",
			})
			require.NoError(t, err)
			live, err := plan.Open(t.Context())
			require.NoError(t, err)
			defer func() { require.NoError(t, live.Close()) }()
			broken.Store(true)
			clear(sent)
			_, err = live.Run(t.Context(), job.Options{Out: filepath.Join(t.TempDir(), "run")})
			require.Error(t, err, "the job gives up")
			require.NotEmpty(t, sent)
			for request, n := range sent {
				require.Equal(t, 3, n, request)
			}
		})
	}
	t.Run("the environment breaks", func(t *testing.T) {
		broken.Store(false)
		r := cmd.Builtin()
		cmd.RegisterEnv(r, "broken", "breaks at its first step", func(c calculator.Config) (env.Env, error) {
			e, err := calculator.New(c)
			return brokenEnv{e}, err
		})
		plan, err := job.Load(r, quickstart, []string{
			"policy={kind: vllm, url: " + srv.URL + ", tokenizer: " + modelDir + "}", "env={kind: broken, on_error: skip}", "tasks.count=2", "search.size=2",
		})
		require.NoError(t, err)
		live, err := plan.Open(t.Context())
		require.NoError(t, err)
		defer func() { require.NoError(t, live.Close()) }()
		clear(sent)
		sum, _ := live.Run(t.Context(), job.Options{Out: filepath.Join(t.TempDir(), "run")})
		require.Equal(t, 4, sum.Failed)
		require.Len(t, sent, 4, "the first request of each rollout")
		for request, n := range sent {
			require.Equal(t, 1, n, request)
		}
	})
}

// brokenEnv breaks when a rollout acts.
type brokenEnv struct{ env.Env }

func (brokenEnv) Step(_ context.Context, s env.Session, _ rollout.Action) (env.Session, *rollout.Transition, error) {
	return s, nil, errors.New("broken")
}
