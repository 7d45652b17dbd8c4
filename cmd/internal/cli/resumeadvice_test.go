package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/cluster"
	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/internal/testkit/slowtest"
)

// failingJob returns a job whose reward, step or command runs the statement, until pass is called. It has
// on_error, so that it gives up only because nothing works.
func failingJob(t *testing.T, part, statement string) (file string, pass func()) {
	passed := filepath.Join(t.TempDir(), "passed")
	fail := fmt.Sprintf("import os\ndef fail():\n    if not os.path.exists(%q):\n        %s\n    return 1\n", passed, statement)
	var keys string
	switch part {
	case "reward":
		keys = "reward: {on_error: skip, path: " + textFile(t, "score.py", fail+"def score(response): return fail()") + "}"
	case "step":
		keys = "env: {on_error: skip, path: " + textFile(t, "game.py", fail+"class Game:\n    def reset(self, **row): pass\n    def step(self, reply): return 'over', fail(), True") + "}"
	case "command":
		keys = "reward: {kind: command, on_error: skip, command: [python3, " + textFile(t, "score.py", fail+"fail()") + "]}"
	case "program":
		keys = "reward: exact, player: {kind: program, command: [python3, " + textFile(t, "agent.py", fail+"fail()") + "]}"
	}
	file = jobFile(t, fmt.Sprintf("{%s, tasks: %s, policy: {kind: scripted, path: %s}, search: {kind: group, size: 2}, python: {workers: 1}, run: {retries: -1}}",
		keys, textFile(t, "tasks.jsonl", `{"prompt": "2 + 2?", "answer": "4"}`), textFile(t, "replies.yaml", `[{turns: [["4"]]}]`)))
	return file, func() { require.NoError(t, os.WriteFile(passed, nil, 0o600)) }
}

var endsOfARun = []struct {
	part, statement string
	want            blame.Resume
	advice          string
}{
	{"reward", "typo", blame.ResumeCannotHelp, "--resume cannot help"},
	{"step", "typo", blame.ResumeCannotHelp, "--resume cannot help"},
	{"command", "typo", blame.ResumeCannotHelp, "--resume cannot help"},
	{"program", "typo", blame.ResumeCannotHelp, "--resume cannot help"},
	{"reward", "raise ConnectionError('down')", blame.ResumeHelps, "the same command with --resume continues"},
	{"step", "raise ConnectionError('down')", blame.ResumeHelps, "the same command with --resume continues"},
	{"reward", "import absent_package", blame.ResumeAfterFix, "After you have fixed the cause, --resume continues"},
	{"reward", "raise RuntimeError('busy')", blame.ResumeUnknown, "cannot tell whether --resume helps"},
	{"step", "raise RuntimeError('busy')", blame.ResumeUnknown, "cannot tell whether --resume helps"},
}

func TestTheEndSaysWhetherAResumeHelps(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	t.Parallel()
	for _, c := range endsOfARun {
		t.Run(c.part+" "+string(c.want), func(t *testing.T) {
			file, pass := failingJob(t, c.part, c.statement)
			dir := newDir(t)
			code, out, errs := focus(t, "run", file, "--quiet", "--json", "--out", dir)
			require.Equal(t, ExitGaveUp, code, errs)
			var sum job.Summary
			require.NoError(t, json.Unmarshal([]byte(out), &sum), out)
			assert.Equal(t, c.want, sum.ResumeHelps)
			assert.Regexp(t, `\nfocus: [^\n]*`+c.advice+`[^\n]*\n$`, "\n"+errs)

			code, out, errs = focus(t, "run", file, "--quiet", "--out", dir, "--resume")
			require.Equal(t, ExitGaveUp, code, errs)
			assert.Equal(t, c.want == blame.ResumeHelps, strings.Contains(out, "--resume"), out)
			if c.want == blame.ResumeCannotHelp {
				return
			}

			pass()
			sum = ran(t, file, "--out", dir, "--resume")
			assert.Equal(t, 2.0, sum.Reward)
			assert.Empty(t, sum.ResumeHelps)
		})
	}
}

// The test is not parallel, because a worker changes the working directory.
func TestWorkersTellTheOwnerWhetherAResumeHelps(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	for _, c := range endsOfARun {
		t.Run(c.part+" "+string(c.want), func(t *testing.T) {
			file, _ := failingJob(t, c.part, c.statement)
			plan, err := job.Load(kinds.Builtin(), file, nil)
			require.NoError(t, err)
			worker := cluster.WorkerConfig{Access: queue.Access{Token: "a-token"}, Registry: kinds.Builtin(), Dir: t.TempDir(), Wait: time.Minute, Notice: io.Discard}
			ctx, stop := context.WithCancel(t.Context())
			var working sync.WaitGroup
			plan.Workers = cluster.NewOwner(cluster.Config{Listen: "127.0.0.1:0", Access: worker.Access, Ready: func(url string) {
				worker.URL = url
				working.Go(func() { _, _ = cluster.Work(ctx, worker) })
			}})
			sum, err := plan.Run(ctx, job.Options{Out: newDir(t)})
			stop()
			working.Wait()
			assert.Equal(t, c.want, resumeHelps(sum, err), "%v", err)
		})
	}
}

func TestEachEndOfARunHasAnAnswer(t *testing.T) {
	stopped := job.Summary{Dir: "runs/a", Stopped: true}
	typo := blame.Failure(blame.Policy, "reward_raised", errors.New("score.py:2: NameError: name 'typo' is not defined"))
	for _, c := range []struct {
		name   string
		sum    job.Summary
		err    error
		want   blame.Resume
		advice string
	}{
		{"complete", job.Summary{Dir: "runs/a"}, nil, "", ""},
		{"refused at the start", job.Summary{}, job.Refused(io.EOF), "", ""},
		{"a signal", stopped, nil, blame.ResumeHelps, ""},
		{"files that are not valid", job.Summary{Dir: "runs/a"}, io.EOF, blame.ResumeCannotHelp, "all tasks have been run"},
		{"refused in the middle", stopped, job.Refused(io.EOF), blame.ResumeAfterFix, "After you have fixed the cause, --resume continues"},
		{"a full disk", stopped, syscall.ENOSPC, blame.ResumeAfterFix, "when the disk can be written to again"},
		{"a bad row", stopped, job.ErrBadRow, blame.ResumeAfterFix, "--resume --set tasks.skip_bad_rows"},
		{"refused requests", stopped, &engine.GaveUpError{Refused: 3, Last: typo}, blame.ResumeAfterFix, "After you have fixed the cause, --resume continues"},
		{"failures of several kinds", stopped, &engine.GaveUpError{Mixed: true, Last: typo}, blame.ResumeUnknown, "cannot tell"},
		{"any other error", stopped, io.EOF, blame.ResumeUnknown, "cannot tell"},
	} {
		c.sum.ResumeHelps = resumeHelps(c.sum, c.err)
		assert.Equal(t, c.want, c.sum.ResumeHelps, c.name)
		if c.advice != "" {
			assert.ErrorContains(t, outcome(t.Context(), "runs/a", c.sum, c.err), c.advice, c.name)
		}
	}
}

// The test is not parallel, because a worker changes the working directory.
func TestBrokenCodeOnAWorkerStopsTheJobUntilItHasOnError(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	file, _ := failingJob(t, "reward", "raise ValueError('no number')")
	dir := newDir(t)
	runWith := func(onError string) error {
		plan, err := job.Load(kinds.Builtin(), file, []string{"reward.on_error=" + onError})
		require.NoError(t, err)
		worker := cluster.WorkerConfig{Access: queue.Access{Token: "a-token"}, Registry: kinds.Builtin(), Dir: t.TempDir(), Wait: time.Minute, Notice: io.Discard}
		ctx, stop := context.WithCancel(t.Context())
		var working sync.WaitGroup
		defer working.Wait()
		defer stop()
		plan.Workers = cluster.NewOwner(cluster.Config{Listen: "127.0.0.1:0", Access: worker.Access, Ready: func(url string) {
			worker.URL = url
			working.Go(func() { _, _ = cluster.Work(ctx, worker) })
		}})
		_, err = plan.Run(ctx, job.Options{Out: dir, Resume: true})
		return err
	}

	err := runWith(`""`)
	require.True(t, engine.IsBroken(err), "%v", err)
	assert.Regexp(t, `(?s)on worker .*no number.*The reply was "4"`, err.Error())
	// The worker has got the new key. It now gives up only because the reward has never worked.
	assert.ErrorAs(t, runWith("skip"), new(*engine.GaveUpError))
}
