package jobs

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
)

// Four replicas reset, stall and lie, and one is killed and comes back. The rows are those of a
// run on one server without faults.
func TestAPoolLosesNothing(t *testing.T) {
	slowtest.Mark(t)
	defer goleak.VerifyNone(t, goleak.IgnoreCurrent())
	before := sockets()
	c, tok := serving(t)
	c.Script = submits(tok)
	play := func(urls ...string) (job.Summary, [][]float32) {
		dir := newDir(t)
		sum := ran(t, quickstart, "--out", dir, "--set", "tasks.count=250", "--set", "run.concurrency=64", "--set", "run.retries=-1",
			"--set", "policy={kind: server, urls: ['"+strings.Join(urls, "','")+"'], tokenizer: "+modelDir+", generate_timeout: 500ms, backoff: 20ms}")
		return sum, slices.SortedFunc(slices.Values(logprobs(t, dir)), slices.Compare)
	}
	honest, err := fake.Start(c)
	require.NoError(t, err)
	want, wantLogprobs := play(honest.URL)

	c.Latency.Fixed = 150 * time.Millisecond
	// Each share is of the requests that the rules before it leave: 20 %, 5 % and 1 % of all.
	c.Rules = []fake.Rule{{Fault: fake.ResetAfter, Share: 0.1}, {Fault: fake.ResetDuring, Share: 0.1 / 0.9}, {Fault: fake.Stall, Share: 0.05 / 0.8}}
	for _, lie := range []fake.Fault{fake.UnknownLogprob, fake.WrongUsage, fake.PromptTruncated, fake.StrangeID, fake.FinishStop} {
		c.Rules = append(c.Rules, fake.Rule{Fault: lie, Share: 0.002 / 0.75})
	}
	var replicas []*fake.Endpoint
	var urls []string
	for range 4 {
		r, err := fake.Start(c)
		require.NoError(t, err)
		replicas, urls = append(replicas, r), append(urls, r.URL)
	}
	var restart sync.WaitGroup
	var ended atomic.Bool
	awaitAnswers := func(r *fake.Endpoint) {
		n := r.Stats().Answered + 50
		slowtest.WaitUntil(t, "a replica has answered", func() bool { return r.Stats().Answered >= n || ended.Load() })
	}
	t.Cleanup(func() {
		ended.Store(true)
		restart.Wait()
	})
	restart.Go(func() {
		awaitAnswers(replicas[0])
		_ = replicas[0].Close() // it complains about connections that were never used
		awaitAnswers(replicas[1])
		replicas[0], err = fake.StartOn(c, strings.TrimPrefix(urls[0], "http://"))
	})
	got, gotLogprobs := play(urls...)
	ended.Store(true)
	restart.Wait()
	require.NoError(t, err)

	require.Equal(t, [3]int{2000, 2000, 0}, [3]int{got.Finished, got.Scored, got.Failed}, "%v", got.Failures)
	require.Equal(t, want.Reward, got.Reward)
	require.Equal(t, wantLogprobs, gotLogprobs, "each logprob is a hash of all ids up to it")
	require.Positive(t, got.Servers[0].Ejections)
	require.Greater(t, replicas[0].Stats().Answered, int64(20), "it got more than a probe after its return")
	slowtest.WaitUntil(t, "only the five listeners are left", func() bool { return sockets() <= before+5 })
	for i, r := range replicas {
		t.Logf("%+v %v", got.Servers[i], r.Stats().Faults)
		require.NoError(t, r.Close())
	}
	require.NoError(t, honest.Close())
}

// sockets counts those of this process, on Linux.
func sockets() (n int) {
	files, _ := filepath.Glob("/proc/self/fd/*")
	for _, file := range files {
		if target, _ := os.Readlink(file); strings.HasPrefix(target, "socket:") {
			n++
		}
	}
	return n
}

// A time limit that only some replies reach must not leave a run of the others.
func TestATimeLimitDoesNotPreferShortReplies(t *testing.T) {
	c, tok := serving(t)
	var stalled atomic.Bool
	c.Script, c.Rules = submits(tok), []fake.Rule{{Fault: fake.Stall, Match: func(r *fake.Request) bool { return r.Seed > 1 && !stalled.Swap(true) }}}
	srv, err := fake.Start(c)
	require.NoError(t, err)
	defer func() { require.NoError(t, srv.Close()) }()
	args := append(overServer(srv.URL), "--out", newDir(t), "--set", "tasks.count=1")
	code, out, errs := focus(t, append([]string{"run", "--set", "agent.generate_timeout=200ms"}, args...)...)
	require.NotEqual(t, cmd.ExitDone, code, "%s%s", out, errs)
	require.Contains(t, errs, "raise agent.generate_timeout")
	sum := ran(t, append(args, "--resume")...)
	require.Equal(t, [2]int{8, 0}, [2]int{sum.Verified.Rollouts, sum.Verified.Failed})
}
