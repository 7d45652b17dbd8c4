package jobs

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
)

func TestResumeWithAnEditedCommandIsRefused(t *testing.T) {
	script, dir := filepath.Join(t.TempDir(), "score.sh"), newDir(t)
	write := func(score string) {
		require.NoError(t, os.WriteFile(script, []byte(`while read -r line; do printf '%s\n' '{"scores":[`+score+`]}'; done`), 0o600))
	}
	write(`{"error":"No module named \"absent\""}`)
	file := jobFile(t, "tasks: {path: "+repository+"/examples/questions/tasks.jsonl, count: 2}\npolicy: tinylm\nsearch: {kind: group, size: 1}\n"+
		"agent: {max_tokens: 2}\nreward: {kind: command, on_error: zero, command: [sh, "+script+"]}\n")
	status, _, errs := focus(t, "run", file, "--out", dir)
	require.Equal(t, cmd.ExitGaveUp, status, errs)
	status, _, errs = focus(t, "run", file, "--out", dir, "--resume", "--set", "reward.timeout=5m", "--set", "reward.workers=1")
	require.Equal(t, cmd.ExitGaveUp, status, "the time limit and the workers may change: %s", errs)
	write("100")
	status, _, errs = focus(t, "run", file, "--out", dir, "--resume")
	require.NotZero(t, status)
	require.Contains(t, errs, "score.sh "+job.ErrOtherCode.Error())
}

func TestAVerifierIsWaitedForAndSeesACutReply(t *testing.T) {
	var asked atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/verify" {
			body, _ := io.ReadAll(r.Body)
			for _, want := range []string{`"output_tokens":1,`, `"reason":"max_output_tokens"`, `{"b":null,"a":2.0}`} {
				assert.Contains(t, string(body), want)
			}
			if asked.Add(1) == 1 {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}
		_, _ = io.WriteString(w, `{"paths":{"/verify":{},"/step":{}},"reward":1}`)
	}))
	defer server.Close()
	tasks := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(tasks, []byte(`{"responses_create_params":{"input":"2+3?"},"state":{"b":null,"a":2.0}}`), 0o600))
	file := jobFile(t, "tasks: "+tasks+"\npolicy: tinylm\nsearch: {kind: group, size: 1}\nagent: {max_tokens: 1, max_steps: 1, final_answer: false}\n"+
		"run: {retries: 0}\nenv: {kind: nemogym, url: '"+server.URL+"'}\n")
	status, _, errs := focus(t, "run", file, "--out", newDir(t))
	require.Zero(t, status, errs)
	require.EqualValues(t, 2, asked.Load())
}
