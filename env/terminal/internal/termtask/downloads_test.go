package termtask

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads"
	"focus/internal/client/downloads/downloadstest"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// runnerWith returns a runner whose sandboxes have this machine's programs. The web must be started first.
func runnerWith(t testing.TB, c sandbox.Config) *Runner {
	t.Helper()
	slowtest.Mark(t)
	sandboxtest.Need(t)
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip(err)
	}
	c.Dir = t.TempDir()
	h, err := sandbox.New(t.Context(), c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, h.Close()) })
	return &Runner{Host: h}
}

var (
	forTests = sandbox.Config{Downloads: sandbox.DownloadsTests}
	forAll   = sandbox.Config{Downloads: sandbox.DownloadsAll}
)

// startSites starts sites that answer "ok", but /missing with 404, /busy with 503, and /silent never.
// /after answers when /silent was asked.
func startSites(t *testing.T) *downloadstest.Web {
	silent := make(chan struct{}, maxTrials)
	return downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/silent":
			silent <- struct{}{}
			<-r.Context().Done()
		case "/after":
			select {
			case <-silent:
			case <-r.Context().Done(): // or a failed test could not close its server
			}
		case "/missing":
			http.NotFound(w, r)
		case "/busy":
			downloadstest.Busy(w)
		default:
			_, _ = io.WriteString(w, "ok")
		}
	}))
}

const (
	getRunner = "curl -fsS https://a.example.test/runner"
	// runsCode is a verifier that downloads, and runs the model's code, which must print 1.
	runsCode = getRunner + ` && [ "$(sh code)" = 1 ]`
	solves   = "echo echo 1 >code"
)

func taskOf(t *testing.T, columns object) *Task { return read(t, jsonRow(t, columns)) }

// tryVerify is verdictAfter with the model's link, and with the error.
func tryVerify(t *testing.T, r *Runner, task *Task, command string) (Verdict, error) {
	t.Helper()
	box, err := r.Start(t.Context(), task)
	if err != nil {
		return Verdict{}, err
	}
	defer box.Close()
	require.NoError(t, r.LinkModel(t.Context(), task, box))
	_, err = box.Shell(t.Context(), command, time.Minute, 0)
	require.NoError(t, err)
	return r.Verify(t.Context(), task, box)
}

func TestDownloadsOfEachPhaseAreFetchedOnce(t *testing.T) {
	web := startSites(t)
	r := runnerWith(t, forTests)
	task := taskOf(t, object{
		"setup": "curl -fsS http://a.example.test/setup >old", "test": "grep ok old && " + runsCode,
		"solution": "curl -f https://b.example.test/solution && " + solves,
	})
	_, err := r.Check(t.Context(), task)
	require.NoError(t, err)
	require.Equal(t, []string{"GET a.example.test/setup", "GET b.example.test/solution", "GET a.example.test/runner"}, web.Asked())
	require.Contains(t, strings.Join(r.Warnings.Texts(), "\n"), "`sandbox.downloads: all`")
	web.Close()
	checkAttempts(t, r, task, []attempt{
		{"right", solves, 1},
		{"wrong", "echo echo 2 >code", 0},
		{"the model has no variable and no open port", "! env | grep -i _proxy && ! grep ' 0A ' /proc/net/tcp && " + solves, 1},
		{"the key of the authority is not there", "! grep -r PRIVATE /.focus && " + solves, 1},
		{"it spoils the files of the setup", "for f in /.focus/downloads/*; do echo >$f; done; " + solves, 1},
		{"it sends the site to itself", "echo 127.0.0.1 a.example.test test >>/etc/hosts; " + solves, 1},
	})
	r.Keep = []string{"/app"}
	checkAttempts(t, r, task, []attempt{{"in a copy", solves, 1}})
}

func TestDownloadsOfTestsInTheModelsShell(t *testing.T) {
	startSites(t)
	task := read(t, terminalBenchRow(t, files{
		"task.yaml":    "instruction: Write a.\nrun_tests_in_same_shell: true",
		"run-tests.sh": "echo '== short test summary info =='; " + getRunner + " >/dev/null && [ -e a ] && echo PASSED t::x",
	}))
	for _, c := range []sandbox.Config{forTests, forAll} {
		v, err := tryVerify(t, runnerWith(t, c), task, "touch a; export https_proxy=http://127.0.0.1:9 CURL_CA_BUNDLE=/none no_proxy='*'")
		require.NoError(t, err)
		require.EqualValues(t, 1, v.Score, v.Output)
	}
}

func TestDownloadsThatTheJobRefuses(t *testing.T) {
	web := startSites(t)
	without := runnerWith(t, sandbox.Config{})
	listed := runnerWith(t, sandbox.Config{Downloads: sandbox.DownloadsTests, Hosts: []string{"b.example.test"}})
	for _, c := range []struct {
		name string
		row  object
		// who is empty if the task is played.
		who string
	}{
		{"the verifier", object{"test": runsCode, "solution": solves}, "the verifier"},
		{"no reference", object{"test": runsCode}, "the verifier"},
		{"the reference", object{"test": "[ -e a ]", "solution": getRunner + " && touch a"}, "the reference solution"},
		{"the setup", object{"setup": getRunner, "test": "[ -e a ]", "solution": "touch a"}, "the setup"},
		{"a setup without tests", object{"setup": getRunner}, "the setup"},
		{"two phases", object{"test": runsCode, "solution": getRunner}, "the task"},
		{"the reference gets 1 anyway", object{"setup": getRunner + "; true", "test": getRunner + "; [ -e a ]", "solution": "touch a"}, ""},
		{"only words about a network", object{"test": "echo Could not resolve host; false"}, ""},
		{"a service of the sandbox", object{"test": "echo 127.0.0.1 a.example.test >>/etc/hosts; " + getRunner + "; curl 127.0.0.2:1; false"}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			for r, want := range map[*Runner]string{without: ", and a sandbox has no network: set `sandbox.downloads", listed: ", which sandbox.hosts lacks"} {
				_, err := r.Check(t.Context(), taskOf(t, c.row))
				if c.who == "" {
					require.NoError(t, err)
					continue
				}
				require.ErrorContains(t, err, c.who+" asks for a.example.test"+want)
				require.True(t, blame.IsBadTask(err))
			}
		})
	}
	_, err := listed.Check(t.Context(), taskOf(t, object{"test": "curl -fd a https://b.example.test", "solution": "true"}))
	require.ErrorContains(t, err, "only downloads are possible")
	require.Empty(t, web.Asked())
}

func TestDownloadsObeyTheTask(t *testing.T) {
	startSites(t)
	r := runnerWith(t, forAll)
	const probe = `for h in a b; do if curl -fs https://$h.example.test >/dev/null; then printf $h; fi; done`
	for _, c := range []struct{ name, toml, model, verifier string }{
		{"no key", "version = '1'", "ab", "ab"},
		{"no internet", "environment.allow_internet = false", "", ""},
		{"only the verifier", "agent.network_mode = 'no-network'", "", "ab"},
		{"only the model", "verifier.network_mode = 'no-network'", "ab", ""},
		{"lists", "agent = {network_mode = 'allowlist', allowed_hosts = ['a.example.test']}\nverifier = {network_mode = 'allowlist', allowed_hosts = ['b.example.test']}", "a", "b"},
	} {
		t.Run(c.name, func(t *testing.T) {
			task := read(t, harborRow(t, files{
				"task.toml": c.toml, "solution/solve.sh": probe + " >seen",
				"tests/test.sh": probe + `; if [ "$(cat seen)" = "` + c.model + `" ]; then echo 1; else echo 0; fi >/logs/verifier/reward.txt`,
			}))
			v, err := tryVerify(t, r, task, probe+" >seen")
			require.NoError(t, err)
			require.EqualValues(t, 1, v.Score)
			require.Equal(t, c.verifier, v.Output)
		})
	}
}

func TestAFailedDownloadOfATrialIsNoRefusal(t *testing.T) {
	web := startSites(t)
	for _, c := range []struct {
		name string
		row  object
	}{
		{"the verifier", object{"test": runsCode, "solution": solves}},
		{"no reference", object{"test": runsCode}},
		{"the reference", object{"test": "[ -e a ]", "solution": getRunner + " && touch a"}},
		{"the setup", object{"setup": getRunner, "test": "false"}},
		{"a setup that goes on, without tests", object{"setup": getRunner + "; true"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := runnerWith(t, forTests)
			web.SetDown(true)
			_, err := r.Check(t.Context(), taskOf(t, c.row))
			require.Equal(t, blame.Gone, blame.Of(err), err)
			require.ErrorContains(t, err, "a.example.test: status 503")
			web.SetDown(false)
			_, err = r.Check(t.Context(), taskOf(t, c.row))
			require.NoError(t, err)
		})
	}
}

func TestATrialIsRepeatedWhileItFillsTheCache(t *testing.T) {
	web := startSites(t)
	r := runnerWith(t, forTests)
	_, err := r.Check(t.Context(), taskOf(t, object{"test": getRunner + "; false", "solution": "true"}))
	require.True(t, blame.IsBadTask(err), err)
	require.Equal(t, downloads.Counts{"a.example.test": {Fetched: 1, Cached: 1}}, r.Host.DownloadCounts())
	web.Asked()
	_, err = r.Check(t.Context(), taskOf(t, object{"test": "curl https://a.example.test/$(cat /proc/sys/kernel/random/uuid); false", "solution": "true"}))
	require.True(t, blame.IsBadTask(err), err)
	require.Len(t, web.Asked(), maxTrials)
	const endsFirst = "curl https://a.example.test/silent & curl https://a.example.test/after?$(cat /proc/sys/kernel/random/uuid); false"
	_, err = r.Check(t.Context(), taskOf(t, object{"test": endsFirst, "solution": "true"}))
	require.Equal(t, blame.Outage, blame.Of(err), err)
}

func TestAFailedDownloadOfARollout(t *testing.T) {
	startSites(t)
	r := runnerWith(t, forAll)
	// The reference gets 1 although the first two downloads fail.
	task := taskOf(t, object{"test": "curl -s https://a.example.test/{busy,missing}?needless; " + runsCode, "solution": solves})
	inTests := func(command string) string { return "echo '" + command + "' >code" }
	for _, c := range []struct {
		name, command string
		outage        bool
		score         float64
		note          string
	}{
		{"a wrong solution", inTests("echo 2"), false, 0, ""},
		{"a site of the verifier is busy", inTests("curl -fs https://a.example.test/busy && echo 1"), true, 0, ""},
		{"a reward of 1 stands", inTests("curl -fs https://a.example.test/busy; echo 1"), false, 1, ""},
		{"a dead host", inTests("curl https://dead.test"), false, 0, "dead.test"},
		{"another site that is busy", inTests("curl https://other.example.test/busy"), false, 0, "other.example.test"},
		{"a missing file", inTests("curl https://a.example.test/missing"), false, 0, "status 404"},
		{"an upload", inTests("curl -d a https://a.example.test"), false, 0, "only downloads"},
		{"the model's own download", "curl https://a.example.test/busy", true, 0, ""},
		{"the model's own dead host", "curl https://dead.test", false, 0, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			v, err := tryVerify(t, r, task, c.command)
			if c.outage {
				require.Equal(t, blame.Outage, blame.Of(err), err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.score, v.Score)
			require.Equal(t, c.note == "", len(v.Notes) == 0, v.Notes)
			require.Contains(t, strings.Join(v.Notes, ""), c.note)
		})
	}
}

func loseAnswers(t *testing.T, r *Runner) {
	answers, err := filepath.Glob(filepath.Join(r.Host.Dir, "downloads/answers/*"))
	require.NoError(t, err)
	for _, file := range answers {
		require.NoError(t, os.Remove(file))
	}
}

func TestDownloadsThatTheCacheHasLost(t *testing.T) {
	web := startSites(t)
	r := runnerWith(t, forTests)
	ofVerifier := taskOf(t, object{"test": runsCode, "solution": solves, "test_timeout": 2})
	ofSetUp := taskOf(t, object{"setup": getRunner + " >old; true", "test": "grep ok old", "solution": "true"})
	for _, task := range []*Task{ofVerifier, ofSetUp} {
		web.SetDown(false)
		require.EqualValues(t, 1, verdictAfter(t, r, task, solves).Score)
		loseAnswers(t, r)
		web.SetDown(true)
		_, err := tryVerify(t, r, task, solves)
		require.Equal(t, blame.Gone, blame.Of(err), err)
	}
	web.SetDown(false)
	const endless = "echo sleep 1000 >code"
	_, err := tryVerify(t, r, ofVerifier, endless)
	require.ErrorContains(t, err, "had to wait for a.example.test")
	require.Zero(t, verdictAfter(t, r, ofVerifier, endless).Score, "with a warm cache, the time is the model's")
}

func TestADownloadThatOnlyASolutionReaches(t *testing.T) {
	startSites(t)
	r := runnerWith(t, forTests)
	const test = "[ -e code ] && sh code && curl -f https://Down.test/runner"
	_, err := tryVerify(t, r, taskOf(t, object{"test": test}), solves)
	require.Equal(t, blame.Outage, blame.Of(err), err)
	require.Zero(t, verdictAfter(t, r, taskOf(t, object{"test": test}), "echo curl -f https://invented.test >code").Score)
	// The task can be to serve that name in the sandbox.
	require.Zero(t, verdictAfter(t, r, taskOf(t, object{"test": "[ -e done ] || { " + test + "; }", "solution": "touch done"}), solves).Score)
}

func TestAFileThatASiteLacksIsNoZero(t *testing.T) {
	var gone atomic.Bool
	downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if gone.Load() {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	for _, c := range []struct {
		name string
		row  object
	}{
		{"a reference", object{"test": runsCode, "solution": solves}},
		{"no reference", object{"test": runsCode}},
		{"the setup", object{"setup": getRunner + " && touch a; true", "test": "[ -e a ] && sh code"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := runnerWith(t, forTests)
			task := taskOf(t, c.row)
			gone.Store(true)
			_, err := tryVerify(t, r, task, solves)
			assert.True(t, blame.IsBadTask(err), err)
			assert.ErrorContains(t, err, "a.example.test: status 404 for /runner")

			gone.Store(false)
			r = &Runner{Host: r.Host}
			require.EqualValues(t, 1, verdictAfter(t, r, task, solves).Score, "a later job asks the site again")

			gone.Store(true)
			loseAnswers(t, r)
			for range 2 { // the second 404 comes from the cache
				_, err = tryVerify(t, r, task, solves)
				require.Equal(t, blame.Outage, blame.Of(err), err)
			}
		})
	}
}

func TestWhichFailedDownloadsAreOutages(t *testing.T) {
	trial := needs{answered: map[string]bool{"answered": true}, unneeded: map[string]bool{"unneeded": true}}
	proven := trial
	proven.proven = true
	for _, c := range []struct {
		name string
		downloads.Failure
		// strict is for the verifier of a task with a reference, and loose for all else.
		strict, loose bool
	}{
		{"forbidden", downloads.Failure{Cause: downloads.Forbidden, KnownSite: true}, false, false},
		{"not listed", downloads.Failure{Cause: downloads.NotListed}, false, false},
		{"too large", downloads.Failure{Cause: downloads.TooLarge, KnownSite: true}, false, false},
		{"a full disk", downloads.Failure{Cause: downloads.Storage}, true, true},
		{"denied", downloads.Failure{Cause: downloads.Denied, KnownSite: true}, false, false},
		{"denied after the trial got it", downloads.Failure{Cause: downloads.Denied, Key: "answered"}, true, true},
		{"missing", downloads.Failure{Cause: downloads.Missing, KnownSite: true}, false, false},
		{"missing after the trial got it", downloads.Failure{Cause: downloads.Missing, Key: "answered"}, true, true},
		{"a known site is down", downloads.Failure{Cause: downloads.Unreachable, KnownSite: true}, true, true},
		{"it failed for the reference too", downloads.Failure{Cause: downloads.Busy, KnownSite: true, Key: "unneeded"}, false, false},
		{"a dead name", downloads.Failure{Cause: downloads.Unreachable}, false, false},
		{"a new site is busy", downloads.Failure{Cause: downloads.Busy}, false, true},
		{"the machine is offline", downloads.Failure{Cause: downloads.Offline}, false, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.Equal(t, c.strict, proven.isOutage(verifierPhase, c.Failure))
			require.Equal(t, c.loose, proven.isOutage(modelPhase, c.Failure))
			require.Equal(t, c.loose, trial.isOutage(verifierPhase, c.Failure))
		})
	}
	stalled := traffic{phases: []phaseReport{{verifierPhase, downloads.Report{Stalled: []downloads.Failure{{Cause: downloads.Unreachable, KnownSite: true}}}}}}
	require.Equal(t, blame.Outage, blame.Of((&Runner{Host: &sandbox.Host{}}).outageAfterModel(t.Context(), &stalled, proven)))
}

func TestADownloadThatWorkedAtAnotherTryWasNeeded(t *testing.T) {
	r := runnerWith(t, forTests)
	task := taskOf(t, object{"test": "true", "solution": "true"})
	again := downloads.Failure{Key: "again", Cause: downloads.Busy}
	never := downloads.Failure{Key: "never", Cause: downloads.Busy}
	r.learn(task, &traffic{phases: []phaseReport{
		{verifierPhase, downloads.Report{Answered: map[string]string{"again": "a"}, Failures: []downloads.Failure{again, never}}},
	}})
	require.True(t, r.needsOf(task).isNew(verifierPhase, again))
	require.False(t, r.needsOf(task).isNew(verifierPhase, never))
}
