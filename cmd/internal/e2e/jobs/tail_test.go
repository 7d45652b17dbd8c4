package jobs

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

func TestTailOfACompleteRun(t *testing.T) {
	slowtest.Mark(t)
	dir := newDir(t)
	sum := ran(t, quickstart, "--out", dir, "--set", "tasks.count=3", "--set", "search.size=4")
	code, out, errs := focus(t, "tail", dir, "--json")
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Empty(t, errs)
	tasks, rollouts, tokens := map[string]bool{}, 0, 0
	for line := range strings.Lines(out) {
		var g dataset.GroupLine
		require.NoError(t, json.Unmarshal([]byte(line), &g))
		tasks[string(g.Task)] = true
		rollouts, tokens = rollouts+len(g.Rewards), tokens+g.SampledTokens
	}
	require.Len(t, tasks, 3)
	require.Equal(t, 12, rollouts)
	require.EqualValues(t, sum.Tokens, tokens)

	code, out, errs = focus(t, "tail", dir)
	require.Equal(t, cmd.ExitDone, code, errs)
	require.Equal(t, 3, strings.Count(out, "\n"))
	require.Regexp(t, `(?m)^calculator-1-0: 4 rollouts, reward mean \d\.\d{3}, above 0.5 in \d, \d+ tokens$`, out)

	code, _, errs = focus(t, "tail", t.TempDir())
	require.Equal(t, cmd.ExitRefused, code)
	require.Contains(t, errs, "manifest.json")
}

// A run that is not complete is followed for as long as a process writes it.
func TestTailOfAnOpenRun(t *testing.T) {
	dir := newDir(t)
	ran(t, quickstart, "--out", dir, "--set", "tasks.count=2", "--set", "search.size=2")
	path := filepath.Join(dir, dataset.ManifestName)
	manifest, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.Replace(manifest, []byte(`"complete"`), []byte(`"open"`), 1), 0o600))

	code, out, errs := focus(t, "tail", dir)
	require.Equal(t, cmd.ExitDone, code)
	require.Equal(t, 2, strings.Count(out, "\n"))
	require.Contains(t, errs, "--resume", "its process was killed")

	lock, err := os.Open(filepath.Join(dir, "LOCK"))
	require.NoError(t, err)
	defer lock.Close()
	require.NoError(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	lines := &untilLines{left: 2, then: cancel}
	require.Equal(t, cmd.ExitInterrupt, cmd.Run(ctx, cmd.Builtin(), []string{"tail", dir}, lines, io.Discard))
	require.Zero(t, lines.left)
}

// untilLines calls then after some lines were written to it.
type untilLines struct {
	left int
	then func()
}

func (u *untilLines) Write(b []byte) (int, error) {
	u.left -= bytes.Count(b, []byte("\n"))
	if u.left == 0 {
		u.then()
	}
	return len(b), nil
}

// The reward of the second task waits until focus tail has shown the first one. So this test ends only
// if a group can be read while the run goes on.
func TestTailSeesGroupsDuringARun(t *testing.T) {
	slowtest.Mark(t)
	dir := t.TempDir()
	program := focusProgram(t)
	run, seen := filepath.Join(dir, "run"), filepath.Join(dir, "seen")
	for name, text := range map[string]string{
		"tasks.jsonl": `{"id": "first", "prompt": "3 5\n8"}` + "\n" + `{"id": "second", "prompt": "2 4\n6", "wait": "` + seen + `"}` + "\n",
		"score.py": `import os, time

def score(response, wait=None):
    while wait and not os.path.exists(wait):
        time.sleep(0.1)
    return len(response) % 2
`,
		"job.yaml": "tasks: " + dir + "/tasks.jsonl\nreward: " + dir + "/score.py\npolicy: tinylm\nsearch: {kind: group, size: 2}\npython: {workers: 4, limit: 5m}\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	var errs bytes.Buffer
	player := exec.CommandContext(t.Context(), program, "run", filepath.Join(dir, "job.yaml"), "--out", run, "--quiet")
	player.Stderr = &errs
	require.NoError(t, player.Start())
	ended := make(chan error, 1)
	go func() { ended <- player.Wait() }()
	slowtest.WaitUntil(t, "the run has a manifest", func() bool {
		_, err := os.Stat(filepath.Join(run, dataset.ManifestName))
		return err == nil || len(ended) > 0
	})

	reader := exec.CommandContext(t.Context(), program, "tail", run)
	out, err := reader.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, reader.Start())
	lines := bufio.NewScanner(out)
	require.True(t, lines.Scan(), "%s", &errs)
	require.Regexp(t, "^first: 2 rollouts, reward mean", lines.Text())
	require.NoError(t, os.WriteFile(seen, nil, 0o600))
	require.True(t, lines.Scan(), "%s", &errs)
	require.Regexp(t, "^second: 2 rollouts, reward mean", lines.Text())
	require.False(t, lines.Scan(), lines.Text())
	require.NoError(t, reader.Wait())
	require.NoError(t, <-ended, "%s", &errs)
}
