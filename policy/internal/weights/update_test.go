package weights

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/testkit/slowtest"
	"focus/internal/testkit/weightstest"
	"focus/policy"
	"focus/policy/internal/checkpoint"
	"focus/policy/internal/dialect"
	"focus/policy/tinylm"
)

// vllm is a server with at most one fault. It knows the logprobs of the new weights.
type vllm struct {
	fault, version string
	paused, loaded bool
	right          prediction
	// restartIn counts down the requests to a restart.
	restartIn int
}

func (v *vllm) RoundTrip(r *http.Request) (*http.Response, error) {
	v.restartIn--
	if v.restartIn == 0 {
		v.paused = false
		v.loaded = false
		v.version = "default"
	}
	if v.fault == "dies" && r.URL.Path == "/collective_rpc" {
		v.fault = "down"
	}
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
		if v.fault == "restarts" {
			v.paused, v.version = false, "default"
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
	slowtest.Mark(t)
	tied, err := checkpoint.Open(weightstest.Changed(t, tinylm.Bundled(), 11, 0))
	require.NoError(t, err)
	base := Update{Checkpoint: tied, Version: "v2", Text: []int32{10, 20, 30}}
	engine, err := base.reference(t.Context())
	require.NoError(t, err)
	scores, err := engine.Score(t.Context(), []int32{10, 20, 30, 40})
	require.NoError(t, errors.Join(err, engine.Close()))
	right := prediction{40, float64(scores[3])}
	for _, c := range []struct {
		faults, states [2]string
		says           string
		partial, kept  bool
	}{
		{[2]string{}, [2]string{"v2", "v2"}, "", false, false},
		{[2]string{"down", ""}, [2]string{"v1", "v2"}, "no server answers", true, false},
		{[2]string{"dies", ""}, [2]string{"v1 paused", "v2"}, "no server answers", true, false},
		{[2]string{"dies", "cannot read"}, [2]string{"v1 paused", "v1 paused"}, "0 of 2", false, false},
		{[2]string{"restarts", ""}, [2]string{"default", "v2"}, "has restarted", true, false},
		{[2]string{"cannot read", ""}, [2]string{"v1 paused", "v2"}, "stays paused", true, false},
		{[2]string{"cannot read", "cannot read"}, [2]string{"v1 paused", "v1 paused"}, "0 of 2", false, false},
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

func TestARestartAtAnyRequestCostsOnlyThatReplica(t *testing.T) {
	c, err := checkpoint.Open(copyOfModel(t))
	require.NoError(t, err)
	for _, took := range []func(map[string]Label){nil, func(map[string]Label) {}} {
		for at := 1; ; at++ {
			u := Update{Checkpoint: c, Version: "v2", OnLoaded: took}
			first, second := &vllm{version: "v1", restartIn: at}, &vllm{version: "v1"}
			for url, s := range []*vllm{first, second} {
				conn, err := dialect.NewConn(fmt.Sprint("http://127.0.0.1:", url+1), s)
				require.NoError(t, err)
				u.Servers = append(u.Servers, conn)
			}
			if err := u.Run(t.Context()); err != nil {
				require.ErrorAs(t, err, new(Partial), "request %d", at)
			}
			require.True(t, second.loaded && !second.paused, "request %d", at)
			if first.restartIn > 0 {
				break
			}
		}
	}
}

// sglang has the settings of its start, and notes each order. It runs a request without a client until busy.
type sglang struct {
	started, orders string
	busy            time.Time
}

func (s *sglang) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPost {
		s.orders += r.URL.Path
	}
	w := httptest.NewRecorder()
	if time.Now().Before(s.busy) && (r.URL.Path == "/flush_cache" || r.URL.Path == "/update_weights_from_disk") {
		w.WriteHeader(http.StatusBadRequest)
	}
	_, err := w.WriteString(`{"data":[{"id":"m","owned_by":"sglang"}],"model_path":"m","weight_version":"v2",` + s.started + `}`)
	return w.Result(), err
}

func TestSGLangWithADraftModelIsNotPaused(t *testing.T) {
	c, err := checkpoint.Open(copyOfModel(t))
	require.NoError(t, err)
	for _, tc := range []struct {
		name    string
		draft   string
		refused bool
	}{
		{"another draft model", "eagle3", true},
		{"the model is its own draft", "m", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := &sglang{started: `"speculative_algorithm":"EAGLE","speculative_draft_model_path":"` + tc.draft + `"`}
			conn, err := dialect.NewConn("http://127.0.0.1:1", s)
			require.NoError(t, err)
			err = Update{Servers: []*dialect.Conn{conn}, Checkpoint: c, Version: "v2"}.Run(t.Context())
			assert.Equal(t, []bool{tc.refused, tc.refused}, []bool{errors.Is(err, policy.ErrWeightsKept), s.orders == ""}, "%s: %v", tc.draft, err)
		})
	}
}

func TestSGLangLoadsOnlyWhenItsLastRequestHasEnded(t *testing.T) {
	c, err := checkpoint.Open(copyOfModel(t))
	require.NoError(t, err)
	for _, tc := range []struct {
		name  string
		busy  time.Duration
		loads bool
	}{
		{"busy for a moment", 3 * time.Second, true},
		{"busy for too long", time.Hour, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &sglang{started: `"tp_size":1`, busy: time.Now().Add(tc.busy)}
				conn, err := dialect.NewConn("http://127.0.0.1:1", s)
				require.NoError(t, err)
				err = Update{Servers: []*dialect.Conn{conn}, Checkpoint: c, Version: "v2"}.Run(t.Context())
				assert.Equal(t, []bool{tc.loads, tc.loads}, []bool{err == nil, strings.Contains(s.orders, "/update_weights_from_disk")}, err)
			})
		})
	}
}

// copyOfModel returns a folder with the embedded model. An update for vLLM writes into its checkpoint, which
// must not be the folder that other packages' tests read at the same time.
func copyOfModel(t *testing.T) string {
	folder := t.TempDir()
	require.NoError(t, os.CopyFS(folder, os.DirFS("../../tinylm/model")))
	return folder
}
