package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// withAlternatives answers with alternatives that have different logprobs, raw
// or processed.
func withAlternatives(mode rollout.LogprobMode) func(*asked) answer {
	return func(a *asked) answer {
		out := answerOK(a)
		if a.Logprobs != nil && *a.Logprobs > 0 {
			scale := 1.0
			if mode == rollout.LogprobsProcessed && *a.Temperature > 0 {
				scale = 1 / *a.Temperature
			}
			out.logprobs()["top_logprobs"] = []any{map[string]any{
				"token_id:111": -0.25 * scale, "token_id:5": -2 * scale, "token_id:6": -3 * scale, "token_id:7": -9999.0,
			}}
		}
		return out
	}
}

func TestProbeFindsTheCapabilities(t *testing.T) {
	s := newServer(t, withAlternatives(rollout.LogprobsRaw))
	tokens, err := json.Marshal(map[string]any{"tokens": scripted.Encode(tokenizerText)})
	require.NoError(t, err)
	s.routes["/tokenize"] = string(tokens)
	s.routes["/inference/v1/abort_requests"] = " "
	s.routes["/weight_info"] = `{"weight_version":"default"}`
	p := probed(t, s)
	got := p.Capabilities()
	require.Equal(t, "/models/tiny", got.Loaded.Root)
	require.Len(t, got.Loaded.Logprobs, 198, "as many ids as fit")
	got.Loaded = policy.Weights{}
	require.Equal(t, Capabilities{
		Dialect: "vllm", Engine: "vLLM", Echo: true, Model: "tiny", Window: 200, Server: "0.32.0", NamesIDs: true, Mode: rollout.LogprobsRaw,
		NamesWeights: true, Score: true, TokenizerChecked: true, Abort: "/inference/v1/abort_requests",
	}, got)
	require.EqualValues(t, "tiny", p.Version(), "default is no version")
	caps := p.Abilities().Description.Capabilities
	require.Equal(t, true, caps["echo"])
	require.Equal(t, "raw", caps["logprob_mode_measured"])
	require.Equal(t, 200, caps["window"])
	_, err = json.Marshal(p.Abilities().Description)
	require.NoError(t, err)
}

// Optional routes may be missing.
func TestProbeOfAServerWithoutOptionalRoutes(t *testing.T) {
	s := newServer(t, func(a *asked) answer {
		out := answerOK(a)
		if a.Echo {
			out.choice()["logprobs"] = nil
		}
		return out
	})
	s.routes = nil
	p := probed(t, s)
	require.Equal(t, Capabilities{Dialect: "vllm", Engine: "vLLM", Echo: true, Model: "tiny", Window: 200, NamesIDs: true, Mode: rollout.LogprobsRaw, Loaded: policy.Weights{Root: "/models/tiny"}}, p.Capabilities())
	require.EqualValues(t, "tiny", p.Version())
}

func TestARouteThatFailsIsNotMissing(t *testing.T) {
	s := newServer(t, answerOK)
	s.routes["/weight_info"] = `{"weight_version":"w1"}`
	var failures atomic.Int64
	flaky := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/weight_info" && failures.Add(-1) >= 0 {
			http.Error(w, "broken", http.StatusInternalServerError)
			return
		}
		s.serve(w, r)
	}))
	t.Cleanup(flaky.Close)

	failures.Store(1)
	p := probed(t, s, func(c *Config) { c.URL = flaky.URL })
	require.True(t, p.Capabilities().NamesWeights)
	require.EqualValues(t, "w1", p.Version())

	failures.Store(1000)
	require.ErrorContains(t, newPolicy(t, config(flaky.URL)).Probe(t.Context()), "name of its weights")
}

func TestMaxWindowTakesTheLowerNumber(t *testing.T) {
	for limit, want := range map[int]int{0: 200, 150: 150, 300: 200} {
		p := probed(t, newServer(t, answerOK), func(c *Config) { c.MaxWindow = limit })
		require.Equal(t, want, p.Abilities().Window, "max_window %d", limit)
	}
}

func TestProbeProcessed(t *testing.T) {
	s := newServer(t, withAlternatives(rollout.LogprobsProcessed))
	p := probed(t, s)
	require.Equal(t, rollout.LogprobsProcessed, p.Capabilities().Mode)
	require.Equal(t, "processed", p.Abilities().Description.LogprobMode)
}

func TestModeOf(t *testing.T) {
	at1 := map[string]float64{"a": -1, "b": -2, "c": -4}
	for name, c := range map[string]struct {
		at1, atHalf map[string]float64
		want        rollout.LogprobMode
	}{
		"raw":           {at1, map[string]float64{"a": -1.001, "c": -4.02}, rollout.LogprobsRaw},
		"processed":     {at1, map[string]float64{"a": -0.3, "c": -6.3}, rollout.LogprobsProcessed},
		"flat":          {map[string]float64{"a": -2, "b": -2.01}, map[string]float64{"a": -2, "b": -2.02}, ""},
		"one in common": {at1, map[string]float64{"a": -1, "x": -2}, ""},
		"neither":       {at1, map[string]float64{"a": -1, "c": -5.5}, ""},
		"nothing":       {nil, nil, ""},
	} {
		require.Equal(t, c.want, modeOf(c.at1, c.atHalf), name)
	}
}

// Each server has one mistake. The error is one line that says what is wrong and
// what to do.
func TestProbeRefuses(t *testing.T) {
	two := `{"data":[{"id":"a","max_model_len":200},{"id":"b","max_model_len":200}]}`
	for name, c := range map[string]struct {
		models string
		reply  func(*asked) answer
		config func(*Config)
		routes map[string]string
		want   string
	}{
		"another kind of server": {models: "<html>welcome</html>", want: "answers /v1/models with status 200 and no list of models, so it is not a vLLM server"},
		"empty list":             {models: `{"object":"list","data":[]}`, want: "no list of models"},
		"no window":              {models: `{"data":[{"id":"tiny"}]}`, want: `does not report the window of "tiny"`},
		"wrong model":            {models: two, config: func(c *Config) { c.Model = "x" }, want: `does not have model "x"; it has: a, b`},
		"several models":         {models: two, want: "has several models; set model to one of: a, b"},
		"window too wide":        {config: func(c *Config) { c.Window = 300 }, want: `window is 300, but the server allows only 200 ids for "tiny"`},
		"window too small":       {models: `{"data":[{"id":"tiny","max_model_len":9}]}`, want: "the window of 9 ids is too small"},
		"no ids": {reply: func(a *asked) answer {
			out := answerOK(a)
			out.choice()["token_ids"], out.choice()["prompt_token_ids"] = nil, nil
			out.logprobs()["tokens"] = []string{"ok", "", ""}
			return out
		}, want: "the reply has no token ids: use vLLM 0.10.2 or newer"},
		"no echo": {reply: func(a *asked) answer {
			out := answerOK(a)
			out.choice()["prompt_token_ids"] = nil
			return out
		}, want: "the reply has no prompt_token_ids: use vLLM"},
		"no logprobs": {reply: func(a *asked) answer {
			out := answerOK(a)
			out.choice()["logprobs"] = nil
			return out
		}, want: "the reply has no logprobs: the server must support"},
		"cuts stop ids": {reply: func(a *asked) answer {
			if len(a.StopTokenIDs) == 0 {
				return answerOK(a)
			}
			out := vllmAnswer(&asked{Prompt: a.Prompt, MaxTokens: 0, ReturnIDs: a.ReturnIDs})
			out.choice()["finish_reason"] = "stop"
			return out
		}, want: `finish_reason "stop", but no ids`},
		"ignores stop ids": {reply: func(a *asked) answer {
			a.StopTokenIDs = nil
			return answerOK(a)
		}, want: "the server ignores stop_token_ids"},
		"another prompt": {reply: func(a *asked) answer {
			out := answerOK(a)
			if a.ReturnIDs {
				out.choice()["prompt_token_ids"] = append([]rollout.TokenID{1}, a.Prompt[1:]...)
			}
			return out
		}, want: "server used another prompt"},
		"other logprobs": {reply: withAlternatives(rollout.LogprobsProcessed), config: func(c *Config) { c.LogprobMode = rollout.LogprobsRaw }, want: "logprob_mode is raw, but the server's logprobs are processed; set logprob_mode: processed"},
		"another tokenizer": {routes: map[string]string{"/tokenize": `{"tokens":[1,2,3]}`},
			want: "its tokenizer gives other ids for a test text than the one in testdata"},
	} {
		t.Run(name, func(t *testing.T) {
			if c.reply == nil {
				c.reply = answerOK
			}
			s := newServer(t, c.reply)
			if c.models != "" {
				s.models = c.models
			}
			maps.Copy(s.routes, c.routes)
			cfg := config(s.URL)
			if c.config != nil {
				c.config(&cfg)
			}
			err := newPolicy(t, cfg).Probe(t.Context())
			require.ErrorContains(t, err, c.want)
			require.ErrorContains(t, err, "server "+s.URL+": ")
			require.NotContains(t, err.Error(), "\n")
		})
	}
}

func TestProbeDeadServer(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	url := s.URL
	err := newPolicy(t, config(url)).Probe(t.Context())
	require.ErrorContains(t, err, fmt.Sprintf("server %s: answers /v1/models with status 404 and no list of models, so it is not a vLLM server", url))
	s.Close()
	err = newPolicy(t, config(url)).Probe(t.Context())
	require.EqualError(t, err, fmt.Sprintf("server %s: no server answers (connection refused); start the server or correct url", url))
}

func TestProbeRefusedCompletion(t *testing.T) {
	s := newServer(t, answerOK)
	s.complete = func(w http.ResponseWriter, _ *asked) {
		w.WriteHeader(http.StatusInternalServerError)
		io.WriteString(w, `{"error":{"message":"EngineCore encountered an issue","code":500}}`)
	}
	err := newPolicy(t, config(s.URL)).Probe(t.Context())
	require.ErrorContains(t, err, "answers a short request with status 500: EngineCore encountered an issue")

	s.complete = func(w http.ResponseWriter, _ *asked) { io.WriteString(w, "hello") }
	err = newPolicy(t, config(s.URL)).Probe(t.Context())
	require.ErrorContains(t, err, "is it a vLLM server?")
}

func TestProbeCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := newServer(t, answerOK)
	require.Equal(t, context.Canceled, newPolicy(t, config(s.URL)).Probe(ctx))
}

// The URL may have a path before /v1.
func TestProbeBehindAPrefix(t *testing.T) {
	s := newServer(t, answerOK)
	inner := s.Config.Handler
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/engine/") {
			http.NotFound(w, r)
			return
		}
		http.StripPrefix("/engine", inner).ServeHTTP(w, r)
	})
	p := newPolicy(t, config(s.URL+"/engine/v1/"))
	require.NoError(t, p.Probe(t.Context()))
	require.Equal(t, "0.32.0", p.Capabilities().Server)
}
