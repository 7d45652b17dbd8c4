package python

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
)

func hostWithPackages(t *testing.T) *Host {
	h := newHost(t, 1, 2*time.Minute)
	h.cfg.Interpreter = os.Getenv("FOCUS_WORLDS_PYTHON")
	if h.cfg.Interpreter == "" {
		t.Skip("FOCUS_WORLDS_PYTHON is not set to a Python with the packages of .ci/pins/worlds.txt")
	}
	return h
}

// This file of verl grades in a pool of spawned processes, and turns every error into 0. A copy
// of it also has the name of the package that it imports.
func TestRealMathVerifyOfVerl(t *testing.T) {
	source, err := exec.Command(hostWithPackages(t).cfg.Interpreter, "-c",
		"import importlib.metadata as m; print(m.distribution('verl').locate_file('verl/utils/reward_score/math_verify.py').read_text())").Output()
	require.NoError(t, err)
	for _, path := range []string{"verl.utils.reward_score.math_verify", file(t, "math_verify.py", string(source))} {
		r := loadWith(t, hostWithPackages(t), RewardConfig{Path: path})
		assert.Equal(t, []any{1.0, 0.0}, results(t, r.Score(t.Context(), samples(`\boxed{\frac{8}{2}}`, `\boxed{5}`))), path)
	}
}

func TestRealClients(t *testing.T) {
	t.Setenv("no_proxy", "*")
	r := loadWith(t, hostWithPackages(t), RewardConfig{Path: "testdata/real/clients.py", Threads: 8})
	mux := http.NewServeMux()
	mux.HandleFunc("/busy/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	mux.HandleFunc("/reset/", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.HandleFunc("/silent/", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	server := httptest.NewServer(mux)
	ask := func(path string, want blame.Verdict) {
		var replies []string
		for client := range strings.FieldsSeq("urllib requests httpx aiohttp openai") {
			replies = append(replies, client+" "+server.URL+path)
		}
		for i, s := range r.Score(t.Context(), samples(replies...)) {
			assert.Equal(t, want, blame.Of(s.Failure), "%s: %v", replies[i], s.Failure)
		}
	}
	for _, path := range []string{"/busy/", "/reset/", "/silent/"} {
		ask(path, blame.Outage)
	}
	ask("/unknown/", blame.Policy)
	server.Close()
	ask("/", blame.Outage)
}

func TestRealNumPyInThreads(t *testing.T) {
	path := file(t, "score.py", `import threading, numpy.random
everyone = threading.Barrier(3)
def reward(response):
    everyone.wait()
    return numpy.random.rand() == numpy.random.RandomState(7).rand()
`)
	r := loadWith(t, hostWithPackages(t), RewardConfig{Path: path, Threads: 3})
	assert.Equal(t, []any{1.0, 1.0, 1.0}, results(t, r.Score(t.Context(), samples("a", "b", "c"))))
}
