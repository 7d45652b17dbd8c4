package jobs

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/client/downloads"
	"focus/internal/client/downloads/downloadstest"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestTheSummaryNamesTheHostsOfDownloads(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	web := downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "test -e done") }))
	dir := t.TempDir()
	const row = `{"prompt": "Go.", "solution": "touch done", "test": "curl -fsS https://a.example.test/check >check && sh check"}`
	text := fmt.Sprintf("{tasks: tasks.jsonl, env: terminal, policy: tinylm, sandbox: {dir: %s}, agent: {max_steps: 1, max_tokens: 4}, search: {kind: group, size: 3}}", t.TempDir())
	file := filepath.Join(dir, "job.yaml")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "tasks.jsonl"), []byte(row), 0o600))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))

	code, out, errs := focus(t, "tasks", file, "--check")
	require.NotZero(t, code)
	require.Contains(t, out+errs, "the verifier asks for a.example.test, and a sandbox has no network: set `sandbox.downloads: tests`")

	code, out, errs = focus(t, "run", file, "--out", newDir(t), "--set", "sandbox.downloads=tests")
	require.Zero(t, code, errs)
	require.Contains(t, out, "downloads   a.example.test: 1 fetched, 3 from the cache\n")
	require.Len(t, web.Asked(), 1)

	web.Close()
	offline := ran(t, file, "--out", newDir(t), "--set", "sandbox.downloads=tests")
	require.EqualValues(t, 3, offline.Scored)
	require.Equal(t, downloads.Counts{"a.example.test": {Cached: 4}}, offline.Downloads)
}

func TestACheckGoesOnAfterAFailedDownload(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { downloadstest.Busy(w) }))
	check := func(tests ...string) (out, errs string) {
		var rows string
		for i, test := range tests {
			rows += fmt.Sprintf(`{"prompt": "Go %d.", "solution": "touch a", "test": %q}`+"\n", i, test)
		}
		dir := t.TempDir()
		file := filepath.Join(dir, "job.yaml")
		require.NoError(t, os.WriteFile(filepath.Join(dir, "tasks.jsonl"), []byte(rows), 0o600))
		require.NoError(t, os.WriteFile(file, []byte("{tasks: tasks.jsonl, env: terminal, policy: tinylm}"), 0o600))
		code, out, errs := focus(t, "tasks", file, "--check", "--set", "sandbox={downloads: tests, dir: "+t.TempDir()+"}")
		require.NotZero(t, code)
		return out, errs
	}
	const down = "curl -f https://a.example.test"
	out, errs := check(down, down, down, down, "false", down, "test -e a")
	require.Contains(t, out, "rows: 7, bad: 1")
	require.Contains(t, errs, "5 of the rows are neither good nor bad")
	out, errs = check(down, down, down, down, down, "false")
	require.Empty(t, out)
	require.Contains(t, errs, "a.example.test: status 503")
}

func TestBadKeysOfDownloads(t *testing.T) {
	for _, c := range []struct{ name, keys, want string }{
		{"another value", "downloads: model", `sandbox.downloads: "model" is not none, tests or all`},
		{"hosts alone", "hosts: [example.org]", "sandbox.hosts: it narrows the downloads, and the job allows none"},
		{"no hosts", "downloads: all, hosts: []", "sandbox.hosts: the list is empty"},
		{"an address", "downloads: all, hosts: ['https://example.org']", `sandbox.hosts: "https://example.org" is no public host`},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := job.Parse(cmd.Builtin(), "job", []byte("{env: calculator, policy: tinylm, sandbox: {"+c.keys+"}}"), nil)
			require.ErrorContains(t, err, c.want)
		})
	}
}
