package python

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/env"
	"focus/env/reward"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// A test of this package starts its own program with this variable, to kill it.
const victim = "FOCUS_TEST_VICTIM"

func TestMain(m *testing.M) {
	if path := os.Getenv(victim); path != "" {
		h := New(Config{Workers: 2, Limit: time.Hour})
		if _, err := h.Reward(context.Background(), RewardConfig{Path: path}); err != nil {
			panic(err)
		}
		select {}
	}
	_ = flag.Set("test.parallel", "8") // the tests wait most of the time
	slowtest.CollectLess()
	goleak.VerifyTestMain(closingSharedHost{m})
}

// closingSharedHost runs the tests, and closes their host before goleak looks for goroutines.
type closingSharedHost struct{ *testing.M }

func (m closingSharedHost) Run() int {
	code := slowtest.WithQuickPython(m).Run()
	if err := hostOfAllTests().Close(); err != nil {
		_, _ = fmt.Println("close the shared host:", err)
		return 1
	}
	return code
}

func begin(t *testing.T, w *World, task rollout.Task) env.Session {
	t.Helper()
	start, err := w.Reset(t.Context(), task)
	require.NoError(t, err)
	return start.Session
}

// A tool ends the process while 8 sessions are open: those of its worker fail in a way that
// is tried again, and the others go on.
func TestDeadWorkerCostsItsOwnSessions(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 2, time.Minute)
	w := open(t, h, EnvConfig{Path: file(t, "env.py", box), Name: "Box"})
	bad := open(t, h, EnvConfig{Path: file(t, "bad.py", badBox), Name: "Bad"})
	for death := range 3 {
		var all []env.Session
		for i := range 8 {
			all = append(all, begin(t, w, boxTask(i)))
		}
		_, _, err := bad.Step(t.Context(), begin(t, bad, boxTask(0)), calls("leave", `{}`))
		e, ok := errors.AsType[*Error](err)
		require.True(t, ok, "%v", err)
		if death == 2 {
			require.Equal(t, "env_crashed", e.Cause())
			require.False(t, e.Temporary())
			require.ErrorContains(t, err, "the call for tasks.jsonl:1 ended 2 workers")
		} else {
			require.Equal(t, "env_lost", e.Cause())
			require.True(t, e.Temporary())
			require.ErrorContains(t, err, "exit status 7")
			require.False(t, e.Innocent())
		}
		for i, s := range all {
			_, _, err := w.Step(t.Context(), s, calls("add", `{"n":1}`))
			if i%2 == 0 && death < 2 {
				require.ErrorContains(t, err, "exit status 7")
				e, _ := errors.AsType[*Error](err)
				require.True(t, e.Innocent())
			} else {
				require.NoError(t, err)
			}
			require.NoError(t, s.Close())
		}
	}
}

// An async tool ends its worker while other calls wait there, two of them equal. When all rollouts are
// played again, only this call is to blame.
func TestDeadlyCallIsFoundAmongOthers(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	w := open(t, newHost(t, 1, time.Minute), EnvConfig{Path: file(t, "env.py", `import asyncio, os
class Lobby:
    tools = ["wait"]
    def reset(self, **row):
        pass
    async def wait(self, left: int) -> str:
        await asyncio.sleep(0.05)
        if left == 0:
            os._exit(7)
        await asyncio.sleep(0.05)
        return "ready"
`)})
	errs := make([]error, 5)
	for range 4 {
		var sessions []env.Session
		for i := range errs {
			sessions = append(sessions, begin(t, w, boxTask(min(i, 3))))
		}
		var all sync.WaitGroup
		for i, s := range sessions {
			all.Go(func() { _, _, errs[i] = w.Step(t.Context(), s, calls("wait", fmt.Sprintf(`{"left":%d}`, min(i, 3)))) })
		}
		all.Wait()
	}
	require.ErrorContains(t, errs[0], "ended 2 workers")
	require.NoError(t, errors.Join(errs[1:]...))
}

func TestToolsThatBreakAreToldToTheModel(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	w := open(t, newHost(t, 1, time.Second), EnvConfig{Path: file(t, "bad.py", badBox), Name: "Bad", Limits: env.Limits{CallTime: time.Minute}})
	for _, tc := range []struct{ name, tool, arguments, want, cause string }{
		{"raises", "add", `{"n":13}`, "{'error': '13 is not allowed'}", causeToolRaised},
		{"takes too long", "hang", `{}`, "error: hang took over 1s", env.CauseToolTimeout},
		{"wrong arguments", "add", `{"n":"x"}`, "error: add: n: got string, want integer", env.CauseBadArguments},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := begin(t, w, boxTask(0))
			if tc.cause == env.CauseToolTimeout {
				w.limit = time.Second
			}
			_, tr, err := w.Step(t.Context(), s, calls(tc.tool, tc.arguments))
			w.limit = time.Minute
			require.NoError(t, err)
			require.Equal(t, tc.want, tr.Observations[0].Content)
			require.Equal(t, tc.cause, tr.Failure.Cause)
			require.Equal(t, rollout.FailureVisible, tr.Failure.Class)
			require.NoError(t, s.Close())
		})
	}
}

// An error of get_reward means the same when the environment ends the episode, when a limit ends it,
// and when there is no answer.
func TestGetRewardRaises(t *testing.T) {
	t.Parallel()
	h := sharedHost(t)
	path := file(t, "env.py", box+"\n    def get_reward(self):\n        raise ValueError('no reward')\n")
	for onError, want := range map[string]*float64{"": nil, "zero": new(float64)} {
		w := open(t, h, EnvConfig{Path: path, OnError: onError})
		for name, end := range map[string]func(env.Session) (env.Session, *rollout.Transition, error){
			"a reply without a call": func(s env.Session) (env.Session, *rollout.Transition, error) {
				return w.Step(t.Context(), s, rollout.Text{Content: "done"})
			},
			"a limit": func(s env.Session) (env.Session, *rollout.Transition, error) {
				return w.Finish(t.Context(), s, calls("add", `{"n":1}`))
			},
		} {
			_, tr, err := end(begin(t, w, boxTask(0)))
			require.NoError(t, err, name)
			require.True(t, tr.Done, name)
			require.Equal(t, want, tr.Outcome, name)
			require.Equal(t, "env_raised", tr.Failure.Cause, name)
			require.Contains(t, tr.Failure.Detail, "no reward", name)
		}
		s := begin(t, w, boxTask(0))
		got, err := w.Abilities().Score(t.Context(), s)
		require.NoError(t, err)
		require.Equal(t, want, got)
		require.Equal(t, "env_raised", w.Abilities().ScoreFailure(t.Context(), s).Cause)
	}
}

// TRL passes the environments to a reward that names them. The session is closed before the
// reward reads it.
func TestRewardReadsEnvironments(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := sharedHost(t)
	w := open(t, h, EnvConfig{Path: file(t, "env.py", box)})
	r := load(t, h, "def reward(completions, environments, **kwargs):\n    return [len(e.numbers) for e in environments]\n")
	group := samples("a", "b", "c")
	for i := range group {
		s := begin(t, w, boxTask(1))
		for range i {
			_, _, err := w.Step(t.Context(), s, calls("add", `{"n":1}`))
			require.NoError(t, err)
		}
		s, tr, err := w.Step(t.Context(), s, rollout.Text{Content: "done"})
		require.NoError(t, err)
		require.NoError(t, s.Close())
		group[i].Session = tr.Session
	}
	for i, s := range r.Score(t.Context(), group) {
		require.Nil(t, s.Failure)
		require.Equal(t, float64(i), *s.Value)
	}
	// Scored sessions are released.
	require.Equal(t, "reward_lost", r.Score(t.Context(), group)[0].Failure.Cause)
}

// A program that user code left behind holds the pipes of a dead worker. Nothing waits for it.
func TestChildOutlivesWorker(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	r := load(t, newHost(t, 1, time.Minute), `import os, time
def reward(response, answer):
    if response == "bad":
        if os.fork() == 0:
            os.setsid()
            time.sleep(3)
        os._exit(1)
    return 1.0
`)
	scores := r.Score(t.Context(), samples("bad", "good"))
	require.Equal(t, "reward_crashed", scores[0].Failure.Cause)
	require.Nil(t, scores[1].Failure)
}

// No worker, and no program that user code started, outlives focus after kill -9.
func TestKilledFocusLeavesNothing(t *testing.T) {
	slowtest.NeedPython(t)
	t.Parallel()
	path := file(t, "score.py", `import os, subprocess, sys
child = subprocess.Popen(["sleep", "600"])
with open(os.environ["FOCUS_TEST_PIDS"], "a") as f:
    f.write(f"{os.getpid()}\n{child.pid}\n")
def reward(response, answer):
    return 1.0
`)
	pids := file(t, "pids", "")
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), victim+"="+path, "FOCUS_TEST_PIDS="+pids)
	require.NoError(t, c.Start())
	var started []string
	slowtest.WaitUntil(t, "both workers have started a program", func() bool {
		b, err := os.ReadFile(pids)
		require.NoError(t, err)
		started = strings.Fields(string(b))
		return len(started) == 4
	})
	for _, pid := range started {
		require.True(t, alive(pid), pid)
	}
	require.NoError(t, c.Process.Kill())
	_ = c.Wait()
	for _, pid := range started {
		slowtest.WaitUntil(t, "process "+pid+" has ended", func() bool { return !alive(pid) })
	}
}

// alive reports whether a process runs. One that has ended can stay in the list as a zombie.
func alive(pid string) bool {
	out, _ := exec.Command("ps", "-o", "stat=", "-p", pid).Output()
	state := strings.TrimSpace(string(out))
	return state != "" && !strings.HasPrefix(state, "Z")
}

// A call that was given up has had its effects, and nobody wants its answer.
func TestCancelledCallIsNotSentAgain(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	runs := file(t, "runs", "")
	r := load(t, h, fmt.Sprintf(`import time
def reward(response, answer):
    if response == "slow":
        with open(%q, "a") as f:
            f.write("x")
        time.sleep(60)
    return 1.0
`, runs))
	ctx, cancel := context.WithCancel(t.Context())
	back := make(chan []reward.Score)
	go func() { back <- r.Score(ctx, samples("slow")) }()
	count := func() int {
		b, err := os.ReadFile(runs)
		require.NoError(t, err)
		return len(b)
	}
	slowtest.WaitUntil(t, "the call has begun", func() bool { return count() == 1 })
	cancel()
	require.NotNil(t, (<-back)[0].Failure)
	h.mu.Lock()
	h.slots[0].proc.Kill()
	h.mu.Unlock()
	require.Nil(t, r.Score(t.Context(), samples("quick"))[0].Failure)
	require.Equal(t, 1, count())
}

// Each of these calls ends two workers, while many others are on their way to the same workers.
func TestCrashesCostOnlyThemselves(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 2, time.Minute)
	for _, kind := range []string{"", "async "} {
		r := load(t, h, "import os\n"+kind+`def reward(response, answer):
    if response == "bad":
        os._exit(1)
    return 1.0
`)
		replies := make([]string, 300)
		replies[20], replies[200] = "bad", "bad"
		for i, s := range r.Score(t.Context(), samples(replies...)) {
			if replies[i] == "bad" {
				require.Equal(t, "reward_crashed", s.Failure.Cause)
				continue
			}
			require.Nil(t, s.Failure, "reply %d of a reward %s", i, kind)
		}
	}
}
