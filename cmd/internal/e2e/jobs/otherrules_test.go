package jobs

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/rundir"
)

// asKilledLastRelease turns the complete run in dir into one of the last release that was killed before its first row.
func asKilledLastRelease(t *testing.T, dir string) {
	about, err := rundir.Read(dir)
	require.NoError(t, err)
	about.Rules = rundir.Rules - 1
	require.NoError(t, about.Write(nil, dir))
	require.NoError(t, os.Remove(filepath.Join(dir, dataset.ManifestName)))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "shards")))
}

// pasteAdvice runs a command line that must be refused, and gives the command at the end of its error to a shell.
func pasteAdvice(t *testing.T, args ...string) {
	refusal, err := exec.CommandContext(t.Context(), focusProgram(t), args...).CombinedOutput()
	require.Error(t, err, "%s", refusal)
	_, command, found := strings.Cut(string(refusal), "from it: ")
	if !found {
		_, command, found = strings.Cut(string(refusal), "start a new run: ")
	}
	require.True(t, found, "%s", refusal)
	out, err := exec.CommandContext(t.Context(), "sh", "-c", command).CombinedOutput()
	require.NoError(t, err, "%s: %s", command, out)
}

const shortJob = "{tasks: {count: 2}, env: calculator, policy: tinylm, search: {kind: group, size: 2}, agent: {max_steps: 2, max_tokens: 12}}"

func TestTheCommandOfARefusedResumeCanBePasted(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "it's $HOME; a run")
	args := []string{textFile(t, "my job.yaml", shortJob), "--set", `name="a 'b' $c"`, "--set", "seed=3"}
	first := ran(t, append(args, "--out", dir)...)
	asKilledLastRelease(t, dir)
	require.NoError(t, os.Mkdir(dir+"-2", 0o700))
	pasteAdvice(t, append([]string{"run", "--resume", "-o", dir + "/", "--quiet"}, args...)...)
	again := ran(t, append(args, "--out", dir+"-3", "--resume")...)
	require.Equal(t, first.Verified.Digest, again.Verified.Digest)
	require.Equal(t, first.Replies.Asked, again.Replies.Reused)

	require.NoError(t, os.RemoveAll(filepath.Join(dir, rundir.RepliesName)))
	pasteAdvice(t, append([]string{"run", "--resume", "--out", dir}, args...)...)
	require.True(t, rundir.IsComplete(dir+"-4"))
}

func TestAnEvaluationWithOtherRulesIsReused(t *testing.T) {
	dir := newDir(t)
	args := []string{"eval", jobFile(t, shortJob), "--count=2", "--rollouts=1", "--model", modelDir, "--model", modelDir + "/.", "--quiet", "--out", dir}
	allPrinted(t, args...)
	asKilledLastRelease(t, filepath.Join(dir, "1"))
	require.NoError(t, os.RemoveAll(filepath.Join(dir, "2")))
	before := contentsOf(t, dir)
	pasteAdvice(t, append(args, "--resume")...)
	require.Equal(t, before, contentsOf(t, dir))
	progress, _, err := rundir.LastProgress(filepath.Join(dir+"-2", "1"))
	require.NoError(t, err)
	require.Zero(t, progress.Replies.Asked)
	require.True(t, rundir.IsComplete(filepath.Join(dir+"-2", "2")))
}

func TestACompleteEvaluationOfTheLastReleaseKeepsItsResult(t *testing.T) {
	dir := newDir(t)
	args := []string{jobFile(t, shortJob), "--count=2", "--rollouts=1", "--out", dir}
	want, _, _ := evaluated(t, args...)
	about, err := rundir.Read(dir)
	require.NoError(t, err)
	about.Rules = rundir.Rules - 1
	require.Contains(t, string(about.Config), "rloo")
	about.Config = bytes.ReplaceAll(about.Config, []byte("rloo"), []byte("grpo"))
	require.NoError(t, about.Write(nil, dir))
	got, _, _ := evaluated(t, append(args, "--resume")...)
	require.Equal(t, want.Results[0].Tasks, got.Results[0].Tasks)
}

func TestReuseCutsAndContinuesReplies(t *testing.T) {
	file := jobFile(t, "{tasks: {count: 3}, env: calculator, policy: tinylm, search: {kind: group, size: 2}, agent: {max_steps: 1, final_answer: false}}")
	short, long := newDir(t), newDir(t)
	cut, continued := newDir(t), newDir(t)
	wantCut := ran(t, file, "--out", short, "--set", "agent.max_tokens=5")
	ran(t, file, "--out", long, "--set", "agent.max_tokens=5000")

	got := ran(t, file, "--out", cut, "--reuse", long, "--set", "agent.max_tokens=5")
	require.Equal(t, wantCut.Verified.Digest, got.Verified.Digest)
	require.Zero(t, got.Replies.Asked)

	got = ran(t, file, "--out", continued, "--reuse", short)
	require.EqualValues(t, 6, got.Replies.Reused)
	require.Zero(t, got.Cut)
	begun := map[string][]int32{}
	for _, s := range samplesIn(t, short) {
		begun[string(s.SampleID)] = s.TokenIDs
	}
	for _, s := range samplesIn(t, continued) {
		want := begun[string(s.SampleID)]
		require.Greater(t, len(s.TokenIDs), len(want))
		require.Equal(t, want, s.TokenIDs[:len(want)])
	}

	got = ran(t, file, "--out", newDir(t), "--reuse", continued, "--set", "agent.max_tokens=5")
	require.Equal(t, wantCut.Verified.Digest, got.Verified.Digest)
	require.Zero(t, got.Replies.Asked, "a reply without a limit is cut too")
}

func TestAnUnfinishedRunPassesOnTheRunThatItReuses(t *testing.T) {
	file := jobFile(t, shortJob)
	first, second := newDir(t), newDir(t)
	ran(t, file, "--out", first)
	ran(t, file, "--out", second, "--reuse", first, "--set", "tasks.count=1")
	asKilledLastRelease(t, second)
	require.Zero(t, ran(t, file, "--out", newDir(t), "--reuse", second).Replies.Asked)
}
