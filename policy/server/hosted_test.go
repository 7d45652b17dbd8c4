package server

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/policy/scripted"
	"focus/rollout"
)

// slowRelay answers as the plug-in for Tinker does, after a wait in the service's queue. It cannot score.
type slowRelay struct {
	wait  time.Duration
	asked int
}

func (s *slowRelay) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch r.URL.Path {
	case "/v1/models":
		_, _ = fmt.Fprint(w, `{"data": [{"id": "model", "owned_by": "focus-tinker", "max_model_len": 4096}]}`)
	case "/weight_info":
		_, _ = fmt.Fprint(w, `{"weight_version": "tinker://run/sampler_weights/step-0"}`)
	case "/v1/completions":
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		s.asked++
		select {
		case <-time.After(s.wait):
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
		prompt := gjson.GetBytes(body, "prompt")
		_, _ = fmt.Fprintf(w, `{"choices": [{"token_ids": [70], "logprobs": {"token_logprobs": [-1]}, "finish_reason": "stop", "stop_reason": 70}],
			"prompt_token_ids": %s, "usage": {"prompt_tokens": %d, "completion_tokens": 1}}`, prompt.Raw, len(prompt.Array()))
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	return w.Result(), nil
}

func TestTheProbeWaitsForAHostedQueueAndAsksNothingTwice(t *testing.T) {
	asked := func(wait time.Duration) int {
		relay := &slowRelay{wait: wait}
		synctest.Test(t, func(t *testing.T) {
			cfg := Defaults()
			cfg.URL = "http://relay"
			cfg.GenerateTimeout = 0
			p, err := newOver(relay, cfg, scripted.NewChat())
			require.NoError(t, err)
			require.NoError(t, p.Probe(t.Context()))
			require.NoError(t, p.Close())
		})
		return relay.asked
	}
	require.Equal(t, asked(time.Second), asked(time.Hour))
}

func TestAHostedTeacherWaitsForItsQueueAndAsksOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		relay := &slowRelay{}
		cfg := Defaults()
		cfg.URL = "http://relay"
		cfg.GenerateTimeout = 0
		p, err := newOver(relay, cfg, scripted.NewChat())
		require.NoError(t, err)
		defer func() { require.NoError(t, p.Close()) }()
		require.NoError(t, p.Probe(t.Context()))
		p.Abilities().Backend.FixWeights()
		relay.wait = 10 * time.Minute
		relay.asked = 0
		sp := sampling(1)
		sp.StopIDs = []rollout.TokenID{70}
		_, err = p.Generate(t.Context(), prompt(1, 2), sp)
		require.NoError(t, err)
		require.Equal(t, 1, relay.asked)
	})
}
