package terminal

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// withDownloads returns an environment whose sites answer "ok", but never to /silent.
func withDownloads(t *testing.T, c Config, who string) (*Env, *downloadstest.Web) {
	t.Helper()
	slowtest.Mark(t)
	sandboxtest.Need(t)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	web := downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/silent" {
			// The time of the part in the cache says since when the site is silent.
			parts, _ := filepath.Glob(dir + "/downloads/answers/*.part")
			for _, part := range parts {
				assert.NoError(t, os.Chtimes(part, time.Time{}, time.Now().Add(-time.Hour)))
			}
			<-r.Context().Done()
		}
		_, _ = io.WriteString(w, "ok")
	}))
	e, err := New(c, Job{Sandbox: sandbox.Config{Dir: dir, Downloads: who}, Rewards: true})
	require.NoError(t, err)
	require.NoError(t, e.probe(t.Context()))
	t.Cleanup(func() { require.NoError(t, e.close()) })
	return e, web
}

const download = "curl -fsS https://a.example.test/"

func TestTheModelDownloadsInEachBranch(t *testing.T) {
	e, web := withDownloads(t, Config{}, sandbox.DownloadsAll)
	p := begin(nil, t, e, needsFile)
	tr := p.step(bash(download + " >a"))
	require.Equal(t, &rollout.Files{Written: []string{"/app/a"}}, tr.Files)
	fork := p.fork(nil)
	require.Equal(t, "okok", fork.says("cat a; "+download))
	require.Len(t, web.Asked(), 1)
	require.Contains(t, fork.says("curl -sS http://dead.test"), "the sandbox cannot download from dead.test")

	web.SetDown(true)
	_, _, err := e.Step(t.Context(), fork.Session, bash(download+"new"))
	require.Equal(t, blame.Outage, blame.Of(err), err)

	p.says("rm -r /.focus/downloads; touch /.focus/downloads")
	require.Equal(t, "alive\n", p.fork(nil).says("echo alive"), "a model that breaks its link causes no error")
}

func TestASilentSiteIsNoTimeoutOfTheModelThatDownloads(t *testing.T) {
	e, _ := withDownloads(t, Config{Limits: Limits{CallTime: 2 * time.Second}}, sandbox.DownloadsAll)
	p := begin(nil, t, e, needsFile)
	require.Equal(t, "ok", p.says(download))
	_, _, err := e.Step(t.Context(), p.Session, bash(download+"silent"))
	require.Equal(t, blame.Outage, blame.Of(err), err)
	require.NoError(t, e.runner.ModelOutage(t.Context(), p.Workspace.(*workspace).group.task, p.Workspace.(*workspace).box), "only a time limit makes it one")
}

func TestWithDownloadsForTestsTheModelHasNone(t *testing.T) {
	e, web := withDownloads(t, Config{}, sandbox.DownloadsTests)
	p := begin(nil, t, e, `{"setup": "`+download+`", "test": "`+download+`"}`)
	require.Contains(t, p.says(download), "exit code")
	require.EqualValues(t, 1, *p.step(rollout.Text{Content: "Done."}).Outcome)
	require.Len(t, web.Asked(), 1)
}

func TestAnAgentProgramDownloads(t *testing.T) {
	e, web := withDownloads(t, Config{}, sandbox.DownloadsAll)
	for _, row := range []string{needsFile, `{"setup": "true"}`} {
		web.SetDown(false)
		attempt, err := e.openAttempt(t.Context(), taskOf(row), nil, nil)
		require.NoError(t, err)
		got, err := attempt.Box.Run(t.Context(), sandbox.Cmd{Args: []string{"sh", "-c", download}})
		require.NoError(t, err)
		require.Equal(t, "ok", string(got.Output))
		web.SetDown(true)
		_, err = attempt.Box.Run(t.Context(), sandbox.Cmd{Args: []string{"sh", "-c", download + "new"}})
		require.NoError(t, err)
		_, err = attempt.Verify(t.Context())
		require.Equal(t, blame.Outage, blame.Of(err), err)
	}
}

func TestTheModelIsToldOfItsDownloads(t *testing.T) {
	for who, want := range map[string]string{"": "no network", sandbox.DownloadsTests: "no network", sandbox.DownloadsAll: "only downloads"} {
		job := Job{Sandbox: sandbox.Config{Downloads: who}}
		e, err := New(Config{}, job)
		require.NoError(t, err)
		require.Contains(t, e.Abilities().Tools[0].Description, want)
		e, err = New(Config{Fenced: new(true)}, job)
		require.NoError(t, err)
		start, err := e.Reset(t.Context(), taskOf(needsFile))
		require.NoError(t, err)
		require.Contains(t, start.Messages[0].Content, want)
	}
}
