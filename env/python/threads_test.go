package python

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/fault/blame"
	"focus/internal/fault/throttle"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// The barrier opens only if all steps run at once. sqlite3 refuses another thread than that of reset.
func TestThreads(t *testing.T) {
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	w := h.Env(EnvConfig{Threads: 20, Path: file(t, "env.py", `import sqlite3, threading
from random import Random, random
everyone = threading.Barrier(20)
class Game:
    def reset(self, goal):
        self.db, self.first = sqlite3.connect(":memory:"), random()
    def step(self, reply):
        everyone.wait()
        self.db.execute("select 1")
        alone = Random(0)
        result = "", float([self.first, random()] == [alone.random(), alone.random()]), True
        return result
`)}, 1)
	require.NoError(t, w.probe(t.Context()))
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			if tr, err := playOne(t, w, rollout.Text{Content: "go"}); assert.NoError(t, err) {
				assert.Nil(t, tr.Failure)
				assert.Equal(t, new(1.0), tr.Reward)
			}
		})
	}
	all.Wait()

	alarm := file(t, "score.py", "import signal\ndef reward(response):\n    try: signal.signal(signal.SIGALRM, print)\n    except Exception: return 0\n    return 1")
	for threads, want := range []any{1.0, blame.Job} {
		assert.Equal(t, []any{want}, results(t, loadWith(t, h, RewardConfig{Path: alarm, Threads: threads}).Score(t.Context(), samples("4"))))
	}
}

func TestACallThatNeedsAWholeWorkerCountsAsQueued(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	code := fmt.Sprintf("def reward(response):\n    return len(open(%q).read()) if response == 'wait' else 0", pipe)
	r := loadWith(t, newHost(t, 1, time.Minute), RewardConfig{Path: file(t, "score.py", code)})
	ctx := throttle.With(t.Context(), nil)
	var call sync.WaitGroup
	call.Go(func() { r.Score(ctx, samples("wait")) })
	end, err := os.OpenFile(pipe, os.O_WRONLY, 0) // it returns when the call reads
	require.NoError(t, err)
	assert.Equal(t, 1, throttle.Queued(ctx))
	require.NoError(t, end.Close())
	call.Wait()
	assert.Zero(t, throttle.Queued(ctx))
}

func TestWorkersThatOnlyWaitAreReported(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	h := newHost(t, 1, time.Minute)
	var told strings.Builder
	h.Notice = &told
	load(t, h, "import time\ndef reward(response): return time.sleep(0.2)").Score(t.Context(), samples(make([]string, 16)...))
	assert.Equal(t, 1, strings.Count(told.String(), "set reward.threads"), told.String())
}

// A call needs half of its limit in CPU time, and shares its core with five others.
func TestWaitingForACoreDoesNotCount(t *testing.T) {
	slowtest.Mark(t)
	if _, err := os.Stat("/proc/self/schedstat"); err != nil {
		t.Skip(err)
	}
	r := load(t, newHost(t, 6, time.Second), `import os, time
def reward(response):
    os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
    end = time.process_time() + 0.5
    while time.process_time() < end: pass
    return 1
`)
	assert.Equal(t, slices.Repeat([]any{1.0}, 6), results(t, r.Score(t.Context(), samples(make([]string, 6)...))))
}

func TestWaitingForOtherWorkersDoesNotCount(t *testing.T) {
	slowtest.Mark(t)
	r := load(t, newHost(t, 6, time.Second), `import fcntl, time
def reward(response):
    with open(__file__) as shared:
        fcntl.flock(shared, fcntl.LOCK_EX)
        time.sleep(0.3)
    return 1
`)
	assert.Equal(t, slices.Repeat([]any{1.0}, 6), results(t, r.Score(t.Context(), samples(make([]string, 6)...))))
}

func BenchmarkCodeThatWaits(b *testing.B) {
	path := file(b, "score.py", "import time\ndef reward(response): return time.sleep(0.1)")
	for _, threads := range []int{0, 256} {
		b.Run(fmt.Sprint("threads=", threads), func(b *testing.B) {
			r := loadWith(b, newHost(b, 2, time.Minute), RewardConfig{Path: path, Threads: threads})
			for b.Loop() {
				r.Score(b.Context(), samples(make([]string, 160)...))
			}
		})
	}
}
