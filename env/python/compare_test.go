package python

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const faultyShop = `
import importlib, os, signal, sys, tempfile, time, urllib.error, urllib.request

def helper(): return math.pi

class Shop:
    def reset(self, **row): pass
    def get_reward(self): return -0.5
    def work(self, do: str) -> str:
        """Works."""
        if do == "name": return str(math.ceil(2.5))
        if do == "helper": return helper()
        if do == "submodule": return importlib.absent.load()
        if do == "eval": return eval("mathh.pi")
        if do == "exec": exec("def f(): return mathh\nf()", {})
        if do == "module": importlib.import_module("absent_" + do)
        if do == "getattr": getattr(os, "absent")
        if do == "result": return eval("os").real
        if do == "imported":
            import errno
            return errno.absent
        if do.startswith("get "): return urllib.request.urlopen("http://" + do[4:]).read().decode()
        if do == "unbound": return late
        if do == "value":
            try: math
            except NameError: raise ValueError("no such item")
        if do == "file":
            with tempfile.TemporaryDirectory() as folder:
                with open(folder + "/solution.py", "w") as f: f.write("def solve(): return mathh")
                sys.path.append(folder)
                return importlib.import_module("solution").solve()
        if do in ("401", "500"): raise urllib.error.HTTPError("http://shop.test/", int(do), "no", {}, None)
        if do.startswith("http"): raise urllib.error.HTTPError(do, 500, "no", {}, None)
        if do == "sleep": time.sleep(1e6)
        if do == "deaf":
            signal.signal(signal.SIGUSR1, signal.SIG_IGN)
            time.sleep(1e6)
        while do == "loop": pass
        late = "ok"
        return late
`

func faultyShopIn(t *testing.T, h *Host) func(ctx context.Context, do string) (*rollout.Transition, error) {
	w := h.Env(EnvConfig{Path: file(t, "shop.py", faultyShop)}, 1)
	require.NoError(t, w.Abilities().Probe(t.Context()))
	return func(ctx context.Context, do string) (*rollout.Transition, error) {
		start, err := w.Reset(ctx, boxTask(0))
		require.NoError(t, err)
		defer func() { assert.NoError(t, start.Session.Close()) }()
		call := rollout.ToolCall{Name: "work", Arguments: json.RawMessage(`{"do":"` + do + `"}`)}
		_, tr, err := w.Step(ctx, start.Session, rollout.Calls{Calls: []rollout.ToolCall{call}})
		return tr, err
	}
}

func TestWhoCausedTheErrorOfATool(t *testing.T) {
	t.Parallel()
	work := faultyShopIn(t, newHost(t, 1, time.Minute))
	for want, words := range map[blame.Verdict][]string{
		blame.Job:    {"name", "helper", "submodule", "imported"},
		blame.Outage: {"401", "500"},
		"":           {"eval", "exec", "module", "getattr", "result", "unbound", "value", "file", "http://site.test/page"},
	} {
		for _, do := range words {
			tr, err := work(t.Context(), do)
			if assert.Equal(t, want, blame.Of(err), "%s: %v", do, err) && err == nil {
				assert.Equal(t, causeToolRaised, tr.Failure.Cause, do)
			}
		}
	}

	ofRollout := blame.WithTries(t.Context(), "task")
	tr, err := work(ofRollout, "500")
	require.Equal(t, blame.Outage, blame.Of(err))
	_, err = work(t.Context(), "ok")
	require.NoError(t, err)
	for tr == nil {
		tr, err = work(ofRollout, "500")
		require.Contains(t, []blame.Verdict{blame.Neighbour, ""}, blame.Of(err))
	}
	assert.Contains(t, tr.Observations[0].Content, "HTTP Error 500", "the call keeps failing while another works")
}

func TestOnlyACallToTheSameServiceShowsThatItIsUp(t *testing.T) {
	t.Parallel()
	serve := func() string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/bad" {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}))
		t.Cleanup(server.Close)
		return "get " + server.Listener.Addr().String()
	}
	shop, other := serve(), serve()
	work := faultyShopIn(t, newHost(t, 1, time.Minute))
	// The short wait for outages also shortens that for other calls.
	ofRollout := blame.WithTries(blame.WithOutageWait(t.Context(), &blame.OutageWait{Limit: time.Millisecond}), "task")
	for _, c := range []struct {
		works string
		want  blame.Verdict
	}{{"ok", blame.Outage}, {"ok", blame.Outage}, {other, blame.Outage}, {shop, blame.Neighbour}} {
		_, err := work(t.Context(), c.works)
		require.NoError(t, err)
		_, err = work(ofRollout, shop+"/bad")
		assert.Equal(t, c.want, blame.Of(err), "after %s: %v", c.works, err)
	}
}

func TestASafetyLimitEndsTheRolloutWithItsScore(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, 0)
	h.cfg.Limit = 2 * time.Second
	h.cpuLimit = 200 * time.Millisecond
	h.tick = 100 * time.Millisecond
	h.grace = 2 * time.Second
	work := faultyShopIn(t, h)
	for do, tries := range map[string]int{"loop": 1, "sleep": 2, "deaf": 2} {
		ofRollout := blame.WithTries(t.Context(), "task")
		for range tries - 1 {
			_, err := work(ofRollout, do)
			require.Equal(t, blame.Neighbour, blame.Of(err), "%s: %v", do, err)
		}
		tr, err := work(ofRollout, do)
		require.NoError(t, err, do)
		assert.Equal(t, rollout.StopTimeLimit, tr.Stop, do)
		assert.Equal(t, env.CauseSafetyLimit, tr.Failure.Cause, do)
		assert.Equal(t, new(-0.5), tr.Outcome, do)
	}
}
