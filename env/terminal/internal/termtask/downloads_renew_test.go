package termtask

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/downloads/downloadstest"
	"focus/internal/fault/blame"
	"focus/internal/sandbox"
)

// laterJob returns a runner that shares only the folder of r.
func laterJob(t *testing.T, r *Runner) *Runner {
	host, err := sandbox.New(t.Context(), r.Host.Config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, host.Close()) })
	return &Runner{Host: host, Base: r.Base}
}

func TestAnOldIndexIsRenewedOnlyForTasksThatFail(t *testing.T) {
	var version atomic.Int64
	web := downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/index" || r.URL.Path == fmt.Sprint("/", version.Load()):
			_, _ = fmt.Fprint(w, version.Load())
		case r.Host == "s3.example.test":
			w.WriteHeader(http.StatusForbidden)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	const index = "$(curl -fsS http://a.example.test/index)"
	installs := func(host string) *Task {
		return taskOf(t, object{
			"setup": "printf " + index + " >seen", "solution": "true",
			"test": "cat seen; curl -fsS http://" + host + ".example.test/" + index,
		})
	}
	// sees returns the versions that the setup, the model and the verifier of a rollout get.
	sees := func(r *Runner, task *Task) string {
		v, err := tryVerify(t, r, task, "printf "+index+" >>seen")
		require.NoError(t, err)
		return v.Output
	}
	first := runnerWith(t, forAll)
	require.Equal(t, "000", sees(first, installs("a")))

	version.Store(1)
	second := laterJob(t, first)
	require.Equal(t, "111", sees(second, installs("b")))
	require.Equal(t, "000", sees(second, installs("a")))
	web.Asked()
	require.Equal(t, "111", sees(second, installs("s3")))
	require.NotContains(t, web.Asked(), "GET a.example.test/index", "the tasks of a job share the new index")

	version.Store(2)
	third := laterJob(t, first)
	needsVersion := func(v string) error {
		_, err := third.cachedTrial(t.Context(), taskOf(t, object{"test": "[ " + index + " = " + v + " ]", "solution": "true"}))
		return err
	}
	web.SetDown(true)
	require.Equal(t, "111", sees(third, installs("b")), "a resumed run gets the same files")
	web.SetDown(false)
	require.NoError(t, needsVersion("2"))
	require.Equal(t, blame.Refused, blame.Of(needsVersion("9")))
	_, err := third.Check(t.Context(), taskOf(t, object{"setup": "[ " + index + " = 2 ]"}))
	require.ErrorContains(t, err, "delete the folder downloads", "a task without tests has no trial")

	played := installs("c")
	third.learn(played, &traffic{})
	_, err = third.runTrial(t.Context(), played)
	require.ErrorContains(t, err, "status 404", "a task that has had rollouts keeps its files")
}

// indexSite serves a version as its index. A version above 400 is sent as the status.
func indexSite(t *testing.T) (*downloadstest.Web, *atomic.Int64) {
	var version atomic.Int64
	return downloadstest.Start(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if version.Load() > 400 {
			w.WriteHeader(int(version.Load()))
		}
		_, _ = fmt.Fprint(w, version.Load())
	})), &version
}

const (
	getIndex = "curl -fsS https://a.example.test/index"
	// offline is a status that says that this machine reaches no site.
	offline = http.StatusProxyAuthRequired
)

func TestATaskWithoutAReferenceBeginsWithANewIndex(t *testing.T) {
	_, version := indexSite(t)
	first := runnerWith(t, forTests)
	sees := func(name string) string {
		return verdictAfter(t, laterJob(t, first), taskOf(t, object{"test": getIndex + "; test -e " + name}), "true").Output
	}
	require.Equal(t, "0", sees("a"))
	version.Store(1)
	require.Equal(t, "1", sees("b"))
	version.Store(2)
	require.Equal(t, "0", sees("a"), "a later job gets the same files")
	require.Equal(t, "1", sees("b"))
	version.Store(offline)
	require.Equal(t, "0", sees("c"), "a warm cache needs no network")
	version.Store(2)
	require.Equal(t, "2", sees("c"))
}

func TestARenewalThatFails(t *testing.T) {
	web, version := indexSite(t)
	needsVersion := func(r *Runner, v string) error {
		_, err := r.cachedTrial(t.Context(), taskOf(t, object{"test": getIndex + " | grep " + v, "solution": "true"}))
		return err
	}
	first := runnerWith(t, forTests)
	require.NoError(t, needsVersion(first, "0"))
	t.Run("a busy site is an outage", func(t *testing.T) {
		job := laterJob(t, first)
		version.Store(http.StatusServiceUnavailable)
		require.Equal(t, blame.Gone, blame.Of(needsVersion(job, "1")))
		version.Store(1)
		require.NoError(t, needsVersion(job, "1"))
	})
	t.Run("a job without a network does not wait", func(t *testing.T) {
		version.Store(offline)
		err := needsVersion(laterJob(t, first), "8")
		require.Equal(t, blame.Refused, blame.Of(err), err)
		require.ErrorContains(t, err, "could not be renewed")
	})
	t.Run("a broken task fetches nothing in the next job", func(t *testing.T) {
		version.Store(1)
		require.Equal(t, blame.Refused, blame.Of(needsVersion(laterJob(t, first), "9")))
		web.Asked()
		require.Equal(t, blame.Refused, blame.Of(needsVersion(laterJob(t, first), "9")))
		require.Empty(t, web.Asked())
	})
}
