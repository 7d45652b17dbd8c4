package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cli/view/viewtest"
	"focus/internal/testkit/slowtest"
)

// process is the program focus while it runs.
type process struct {
	*exec.Cmd
	log string
}

func start(t *testing.T, focus, key string, args ...string) process {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	cmd := exec.Command(focus, args...)
	cmd.Env = append(os.Environ(), "FOCUS_VIEW_KEY="+key)
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(t, cmd.Start())
	require.NoError(t, log.Close())
	p := process{cmd, log.Name()}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // most tests have ended it
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(args, p.output(t))
		}
	})
	return p
}

func (p process) output(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile(p.log)
	require.NoError(t, err)
	return string(b)
}

// address waits until the process has printed the host and the port of its pages.
func (p process) address(t *testing.T) string {
	t.Helper()
	var found []string
	slowtest.WaitUntil(t, "the address is printed", func() bool {
		require.NotContains(t, p.output(t), "focus: ")
		found = regexp.MustCompile(`http://(\S+)/\?key`).FindStringSubmatch(p.output(t))
		return found != nil
	})
	return found[1]
}

// kill is kill -9.
func (p process) kill(t *testing.T) {
	t.Helper()
	require.NoError(t, p.Process.Kill())
	require.ErrorContains(t, p.Wait(), "killed")
}

// heldJob writes a job of four tasks. Three get the rewards 1, 0.25 and 0 at once, and the last gets 1 after finish.
// asks counts the requests for the last reward.
func heldJob(t *testing.T, asks *atomic.Int32) (file string, finish func()) {
	t.Helper()
	held := make(chan struct{})
	finish = sync.OnceFunc(func() { close(held) })
	scorer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var asked struct{ Samples []struct{ Task string } }
		if err := json.NewDecoder(r.Body).Decode(&asked); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		scores := []float64{}
		for _, s := range asked.Samples {
			if s.Task == "d" {
				asks.Add(1)
				<-held
			}
			scores = append(scores, map[string]float64{"a": 1, "b": 0.25, "d": 1}[s.Task])
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"scores": scores}) // the job may have been killed
	}))
	t.Cleanup(scorer.Close)
	t.Cleanup(finish)
	dir := t.TempDir()
	var tasks strings.Builder
	for _, id := range []string{"a", "b", "c", "d"} {
		fmt.Fprintf(&tasks, `{"id": %q, "prompt": "Say %s."}`+"\n", id, id)
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "tasks.jsonl"), []byte(tasks.String()), 0o600))
	file = filepath.Join(dir, "job.yaml")
	job := "tasks: tasks.jsonl\npolicy: {kind: scripted, path: [Done.]}\nsearch: {kind: group, size: 2}\nreward: {kind: http, timeout: 1h, url: %q}\n"
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, job, scorer.URL), 0o600))
	return file, finish
}

// says waits until an element has a text.
func says(t *testing.T, ctx context.Context, selector, text string) {
	t.Helper()
	until(t, ctx, fmt.Sprintf(`[...document.querySelectorAll(%q)].some((e) => e.checkVisibility() && e.innerText.replace(/\s+/g, " ").includes(%q))`, selector, text))
}

// openTab opens a page in a new tab, waits until it follows its job, and marks it, so that a reload can be seen.
func openTab(t *testing.T, ctx context.Context, address string) context.Context {
	t.Helper()
	tab, stop := chromedp.NewContext(ctx)
	t.Cleanup(stop)
	do(t, tab, chromedp.Navigate(address))
	until(t, tab, `document.readyState == "complete" && typeof newest == "object" && (window.marked = true)`)
	return tab
}

func TestThePagesOfRunViewGetTheEndAndComeBack(t *testing.T) {
	t.Parallel()
	focus, dir := program(t), filepath.Join(t.TempDir(), "run")
	file, finish := heldJob(t, new(atomic.Int32))
	job := start(t, focus, "first", "run", file, "--out", dir, "--view=127.0.0.1:0")
	address := job.address(t)
	ctx := browser(t)
	do(t, ctx, chromedp.Navigate("about:blank"))
	first := openTab(t, ctx, "http://"+address+"/?key=first")
	tabs := []context.Context{first, openTab(t, ctx, "http://"+address+"/")}
	says(t, first, ".facts", "mean reward 0.417")
	says(t, first, ".title .state", "running")
	// An empty table fills itself at any time. That of the second tab stands for a table with rows.
	until(t, tabs[1], `(document.querySelector("td.none")?.removeAttribute("class"), true)`)

	finish()
	require.NoError(t, job.Wait())
	require.Contains(t, job.output(t), "mean 0.562")
	for _, tab := range tabs {
		says(t, tab, "#reach", "has ended")
		require.Equal(t, []string{"finished"}, shown(t, tab, ".state, .ending, #news"))
		says(t, tab, ".facts", "mean reward 0.56")
		require.Len(t, shown(t, tab, ".tasks a.open"), 4)
	}

	t.Log("a server with another key refuses the page")
	server := start(t, focus, "second", "view", dir, "--addr", address)
	says(t, first, "#reach", "another key")
	server.kill(t)

	t.Log("a server with the same key takes it, also after a reload")
	start(t, focus, "first", "view", dir, "--addr", address)
	for _, tab := range tabs {
		until(t, tab, `window.marked && document.querySelector("#reach").hidden`)
	}
	do(t, first, chromedp.Reload())
	require.Equal(t, []string{"finished"}, shown(t, first, ".state"))
}

func TestPagesFollowAJobThatIsKilledAndResumed(t *testing.T) {
	t.Parallel()
	focus, dir := program(t), filepath.Join(t.TempDir(), "run")
	var asks atomic.Int32
	file, finish := heldJob(t, &asks)
	job := start(t, focus, "", "run", file, "--out", dir)
	slowtest.WaitUntil(t, "the job has begun its run", func() bool {
		_, err := os.Stat(filepath.Join(dir, "metrics.jsonl"))
		return err == nil
	})
	other := made(t, viewtest.Run{ID: "zzzzzzzzzz", Tasks: 1, Size: 2})
	server := start(t, focus, "key", "view", dir, other, "--addr", "127.0.0.1:0")
	address := server.address(t)
	ctx := browser(t)
	do(t, ctx, chromedp.Navigate("about:blank"))
	list := openTab(t, ctx, "http://"+address+"/?key=key")
	name := eval[string](t, list, `document.querySelector("tr:has(.state.on) a.open[href$='/']:not([href^=zzzz])").pathname`)
	page, comparison := openTab(t, ctx, "http://"+address+name), openTab(t, ctx, "http://"+address+"/compare"+name+"zzzz")
	says(t, page, ".facts", "mean reward 0.417")
	says(t, comparison, ".ending", "is still running. This comparison has only a part of it")

	t.Log("a server that hangs leaves the stream open, so only the timer of the first tab finds it")
	eval[bool](t, list, `(window.setTimeout = ((set) => (f, ms) => (ms == silence && (window.expire = f), set(f, ms)))(setTimeout), true)`)
	until(t, list, `window.expire`)
	require.NoError(t, server.Process.Signal(syscall.SIGSTOP))
	eval[bool](t, list, `(expire(), true)`)
	says(t, page, "#reach", "cannot be reached")
	require.NoError(t, server.Process.Signal(syscall.SIGCONT))
	until(t, page, `document.querySelector("#reach").hidden`)

	t.Log("nobody knows the state of the job while the server is gone")
	server.kill(t)
	says(t, page, "#reach", "cannot be reached")
	require.Equal(t, []string{"unknown"}, shown(t, page, ".state"))
	start(t, focus, "key", "view", dir, other, "--addr", address)
	says(t, page, ".state", "running")

	job.kill(t)
	says(t, page, ".ending", "The job was killed")
	says(t, page, ".state", "not complete")
	require.Empty(t, shown(t, page, "#reach"))
	says(t, list, ".state", "not complete")
	says(t, comparison, ".ending", "has ended early")

	t.Log("the job goes on, and is stopped")
	before := asks.Load()
	job = start(t, focus, "", "run", file, "--out", dir, "--resume", "--set", "run.drain=1ms")
	slowtest.WaitUntil(t, "the job waits for the last reward", func() bool { return asks.Load() > before })
	says(t, page, ".state", "running")
	require.NoError(t, job.Process.Signal(os.Interrupt))
	require.Error(t, job.Wait())
	says(t, page, ".ending", "The job was stopped")

	t.Log("the job goes on to its end")
	finish()
	require.NoError(t, start(t, focus, "", "run", file, "--out", dir, "--resume").Wait())
	says(t, page, ".state", "finished")
	says(t, page, ".facts", "rollouts 8")
	until(t, list, `[...document.querySelectorAll(".state")].every((e) => e.textContent == "finished")`)
	says(t, list, "td.num", "8")
	until(t, comparison, `!document.querySelector(".ending") && document.querySelector(".verdictline")`)
	require.True(t, eval[bool](t, page, `window.marked === true`), "the page was not loaded again")
}
