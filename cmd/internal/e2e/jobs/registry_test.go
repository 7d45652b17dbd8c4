package jobs

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestAnOutageOfARegistryCostsNoRow(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	status := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "3600")
			w.WriteHeader(code)
		}
	}
	image := sandboxtest.Small(t, "")
	layers, err := image.Layers()
	require.NoError(t, err)
	layer, err := layers[0].Digest()
	require.NoError(t, err)
	size, err := layers[0].Size()
	require.NoError(t, err)
	cut := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", fmt.Sprint(size))
		_, _ = io.WriteString(w, "a")
	}
	inner := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	for _, c := range []struct {
		name, path string
		// fail answers the requests whose path has that text. Without it, nothing listens.
		fail http.HandlerFunc
	}{
		{"429", "/manifests/", status(http.StatusTooManyRequests)},
		{"500 from the start", "/v2/", status(http.StatusInternalServerError)},
		{"429 for a layer", layer.Hex, status(http.StatusTooManyRequests)},
		{"a download that breaks off", layer.Hex, cut},
		{"a refused connection", "", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			var down atomic.Bool
			var failed atomic.Int64
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if down.Load() && strings.Contains(r.URL.Path, c.path) {
					failed.Add(1)
					c.fail(w, r)
					return
				}
				inner.ServeHTTP(w, r)
			}))
			defer server.Close()
			at := server.Listener.Addr().String()
			var rows string
			for _, repository := range []string{"one", "two"} {
				ref, err := name.ParseReference(at + "/" + repository)
				require.NoError(t, err)
				require.NoError(t, remote.Write(ref, image))
				rows += fmt.Sprintf(`{"prompt": "a", "test": "test -e a", "solution": "touch a", "image": %q}`+"\n", ref)
			}
			file := jobFile(t, fmt.Sprintf("{tasks: %q, env: terminal, policy: tinylm, sandbox: {dir: %q}, search: {size: 4}, agent: {max_steps: 1, max_tokens: 4}}",
				textFile(t, "tasks.jsonl", rows), t.TempDir()))
			down.Store(true)
			if c.fail == nil {
				server.Close()
			}
			dir := newDir(t)
			code, _, errs := focus(t, "run", file, "--out", dir, "--set", "run.outage_wait=1ms")
			require.Equal(t, cmd.ExitGaveUp, code, errs)
			assert.Contains(t, errs, "did not come back")
			assert.Contains(t, errs, "`docker login "+at+"`")
			assert.LessOrEqual(t, failed.Load(), int64(2), "one request for each image is enough")
			if c.fail == nil {
				return
			}
			down.Store(false)
			sum := ran(t, file, "--out", dir, "--resume")
			assert.Equal(t, 8, sum.Finished)
			assert.Zero(t, sum.Failed)
		})
	}
}
