package weights

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/base/weightstest"
	"focus/policy"
	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
	"focus/policy/tinylm"
)

// vllm is a server with at most one fault. It knows the logprobs of the new weights.
type vllm struct {
	fault, version string
	paused, loaded bool
	right          guess
}

func (v *vllm) RoundTrip(r *http.Request) (*http.Response, error) {
	if v.fault == "down" {
		return nil, errors.New("connection refused")
	}
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
	}
	w, logprob := httptest.NewRecorder(), 0.0
	switch r.URL.Path {
	case "/pause", "/resume":
		v.paused = r.URL.Path == "/pause"
	case "/collective_rpc":
		c, err := checkpoint.Open(gjson.GetBytes(body, "kwargs.weights_path").Str)
		if err != nil || v.fault == "cannot read" {
			w.WriteHeader(http.StatusInternalServerError)
			break
		}
		v.loaded = v.paused && !c.LacksHead() && v.fault != "ignores"
	case "/update_weight_version":
		v.version = gjson.GetBytes(body, "new_version").Str
	case "/weight_info":
		if v.fault == "no dev mode" {
			w.WriteHeader(http.StatusNotFound)
		}
	}
	if v.loaded {
		logprob = v.right.logprob
	}
	err := json.NewEncoder(w).Encode(object{
		"data": []object{{"id": "m", "owned_by": "vllm"}}, "weight_version": v.version, "is_paused": v.paused,
		"choices": []object{{"token_ids": []int32{v.right.id}, "logprobs": object{"token_logprobs": []float64{logprob}}}},
	})
	return w.Result(), err
}

func TestEachReplicaEndsInASafeState(t *testing.T) {
	tied, err := checkpoint.Open(weightstest.Changed(t, tinylm.Bundled(), 11, 0))
	require.NoError(t, err)
	base := Update{Checkpoint: tied, Version: "v2", Text: []int32{10, 20, 30}}
	engine, err := base.reference(t.Context())
	require.NoError(t, err)
	scores, err := engine.Score(t.Context(), []int32{10, 20, 30, 40})
	require.NoError(t, errors.Join(err, engine.Close()))
	right := guess{40, float64(scores[3])}
	for _, c := range []struct {
		faults, states [2]string
		says           string
		partial, kept  bool
	}{
		{[2]string{}, [2]string{"v2", "v2"}, "", false, false},
		{[2]string{"down", ""}, [2]string{"v1", "v2"}, "no server answers", true, false},
		{[2]string{"cannot read", ""}, [2]string{"v1 paused", "v1"}, "was not tried", false, false},
		{[2]string{"", "cannot read"}, [2]string{"v2", "v1 paused"}, "stays paused", true, false},
		{[2]string{"ignores", ""}, [2]string{"default paused", "v2"}, "reported success", true, false},
		{[2]string{"no dev mode", "down"}, [2]string{"v1", "v1"}, "VLLM_SERVER_DEV_MODE", false, true},
	} {
		u, servers := base, []*vllm{}
		for i, url := range []string{"http://127.0.0.1:1", "http://127.0.0.1:2"} {
			servers = append(servers, &vllm{fault: c.faults[i], version: "v1", right: right})
			conn, err := dialect.NewConn(url, servers[i])
			require.NoError(t, err)
			u.Servers = append(u.Servers, conn)
		}
		err := u.Run(t.Context())
		if c.says == "" {
			assert.NoError(t, err)
		} else {
			assert.ErrorContains(t, err, c.says)
		}
		assert.Equal(t, c.partial, errors.As(err, new(Partial)), c.faults)
		assert.Equal(t, c.kept, errors.Is(err, policy.ErrWeightsKept), c.faults)
		for i, s := range servers {
			assert.Equal(t, c.states[i], s.version+map[bool]string{true: " paused"}[s.paused], c.faults)
			s.fault = ""
		}
		assert.NoError(t, u.Run(t.Context()), "the same update repairs %q", c.faults)
	}
	left, err := filepath.Glob(filepath.Join(tied.Folder, "with-head*"))
	require.NoError(t, err)
	assert.Empty(t, left)
}
