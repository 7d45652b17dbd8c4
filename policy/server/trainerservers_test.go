package server

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	fakeserver "focus/internal/fake"
	"focus/policy/internal/dialect"
)

// verl 0.9.1 starts SGLang 0.5.12 without a tokenizer, and a stop string ends the scheduler of that server.
func TestOnlyAnSGLangWithATokenizerGetsStopStrings(t *testing.T) {
	for _, skips := range []bool{true, false} {
		inner, err := fakeserver.New(fakeserver.Config{SGLang: true})
		require.NoError(t, err)
		var gotStop atomic.Bool
		srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/server_info" {
				writeJSON(w, map[string]any{"skip_tokenizer_init": skips})
				return
			}
			body, _ := io.ReadAll(r.Body) // the inner server refuses half a request
			if bytes.Contains(body, []byte(`"stop":`)) {
				gotStop.Store(true)
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
			inner.ServeHTTP(w, r)
		}))
		t.Cleanup(srv.Close)
		p := newPolicy(t, config(srv.URL))
		require.NoError(t, p.Probe(t.Context()))
		// A request that has waited while such a server joined still has its stop strings.
		require.Equal(t, skips, p.served.refusesStops.Swap(false), "whether replies come in short parts")
		sp := sampling(20)
		sp.StopStrings = []string{"never"}
		_, err = p.Generate(t.Context(), prompt(1), sp)
		require.NoError(t, err)
		require.Equal(t, !skips, gotStop.Load(), "skip_tokenizer_init is "+strconv.FormatBool(skips))
	}
}

func TestTheAdviceForImagesFitsTheReleaseOfTheServer(t *testing.T) {
	p := newPolicy(t, config("http://127.0.0.1:1"))
	for _, c := range []struct{ dialect, version, want string }{
		{"vllm", "0.24.0", "vLLM 0.24.0, which is too old for images"},
		{"vllm", "0.32.0", "start vLLM with --enable-scale-out"},
		{"vllm", "", "start vLLM with --enable-scale-out"},
		{"sglang", "0.5.12", "SGLang 0.5.12, which is too old for images"},
		{"sglang", "0.5.15.post1", "does not return its prompt"},
	} {
		s := &probeResult{id: dialect.Identity{Dialect: dialect.Named(c.dialect), Version: c.version}}
		require.ErrorContains(t, checkPictureRoute(p.fleet.all()[0], s, ""), c.want)
	}
}
