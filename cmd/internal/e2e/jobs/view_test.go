package jobs

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// watched is an output that runs a function when the address of the page appears in it.
type watched struct {
	mu   sync.Mutex
	text bytes.Buffer
	once sync.Once
	see  func(address string)
}

var address = regexp.MustCompile(`http://127\.0\.0\.1:\d+/\?key=\w+`)

func (w *watched) Write(b []byte) (int, error) {
	w.mu.Lock()
	w.text.Write(b)
	found := address.FindString(w.text.String())
	w.mu.Unlock()
	if found != "" {
		w.once.Do(func() { w.see(found) })
	}
	return len(b), nil
}

func page(t *testing.T, url, key string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	r.Header.Set("Authorization", "Bearer "+key)
	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode)
	b, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return string(b)
}

func TestViewServesARunUntilItIsStopped(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	errs := &watched{see: func(at string) {
		base, key, _ := strings.Cut(at, "?key=")
		require.Contains(t, page(t, base+"metrics", key), "focus_running")
	}}
	code := cmd.Run(t.Context(), cmd.Builtin(), []string{"run", quickstart, "--out", dir, "--set", "tasks.count=2", "--view=127.0.0.1:0"}, io.Discard, errs)
	require.Equal(t, cmd.ExitDone, code, errs.text.String())
	require.Contains(t, errs.text.String(), "focus view "+dir)

	ctx, stop := context.WithCancel(t.Context())
	errs = &watched{see: func(at string) {
		base, key, _ := strings.Cut(at, "?key=")
		require.Contains(t, page(t, base, key), "16 of")
		stop()
	}}
	code = cmd.Run(ctx, cmd.Builtin(), []string{"view", dir, "--addr", "127.0.0.1:0"}, io.Discard, errs)
	require.Equal(t, cmd.ExitDone, code, errs.text.String())

	for args, says := range map[string]string{
		dir + " --addr 0.0.0.0:0": "only this machine", dir + "/missing": "no such file", "": "at least one run",
	} {
		code, _, text := focus(t, append([]string{"view"}, strings.Fields(args)...)...)
		require.Equal(t, cmd.ExitRefused, code)
		require.Contains(t, text, says)
	}
}
