package terminal

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/fault/blame"
	"focus/internal/fault/secret"
	"focus/internal/resume/outside"
	"focus/internal/resume/replies"
	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// opened returns an environment with its sandboxes in dir, or skips the test.
func opened(t *testing.T, c Config, dir string) *Env {
	t.Helper()
	slowtest.Mark(t)
	sandboxtest.Need(t)
	e, err := New(c, Job{Sandbox: sandbox.Config{Dir: filepath.Join(dir, "boxes")}, Resumes: true})
	require.NoError(t, err)
	require.NoError(t, e.probe(t.Context()))
	t.Cleanup(func() { _ = e.close() }) // some tests have closed it
	require.NoError(t, e.leases(t.Context(), filepath.Join(dir, "run")))
	return e
}

// played is one rollout.
type played struct {
	*testing.T
	e *Env
	env.Session
}

func begin(log *replies.Answers, t *testing.T, e *Env, row string) *played {
	start, err := e.Reset(t.Context(), taskOf(row))
	require.NoError(t, err)
	require.NoError(t, outside.Open(t.Context(), start.Session.Workspace, log))
	return &played{t, e, start.Session}
}

func call(name string, arguments map[string]string) rollout.Action {
	text, _ := json.Marshal(arguments)
	return rollout.Calls{Calls: []rollout.ToolCall{{Name: name, Arguments: text}}}
}

func bash(command string) rollout.Action { return call("bash", map[string]string{"command": command}) }

func (p *played) step(a rollout.Action) (tr *rollout.Transition) {
	p.Helper()
	var err error
	p.Session, tr, err = p.e.Step(p.Context(), p.Session, a)
	require.NoError(p, err)
	return tr
}

func (p *played) says(command string) string {
	p.Helper()
	return p.step(bash(command)).Observations[0].Content
}

func (p *played) fork(log *replies.Answers) *played {
	w, err := p.Workspace.Fork()
	require.NoError(p, err)
	require.NoError(p, outside.Open(p.Context(), w, log))
	return &played{p.T, p.e, env.Session{State: p.State, Workspace: w}}
}

const needsFile = `{"setup": "echo 1 > old", "test": "echo looked; test -f done"}`

func TestForkHasFilesAndShell(t *testing.T) {
	p := begin(nil, t, opened(t, Config{}, t.TempDir()), needsFile)
	tr := p.step(bash("rm old; mkdir d; cd d; echo a > f; x=1; export y=2; g() { echo $x $y; }"))
	require.Equal(t, &rollout.Files{Written: []string{"/app/d/f"}, Deleted: []string{"/app/old"}}, tr.Files)
	fork := p.fork(nil)
	for _, one := range []*played{p, fork} {
		require.Equal(t, "/app/d\n1 2\na\nb\n", one.says("pwd; g; echo b >> f; cat f"))
	}
	fork.says("touch ../done")
	for want, one := range []*played{p, fork} {
		end := one.step(rollout.Text{Content: "Run it with\n```bash\nrm /app/done\n```"})
		require.True(t, end.Done)
		require.EqualValues(t, want, *end.Outcome)
		require.Contains(t, end.Report, "looked")
	}
}

func TestTheDiffsOfARolloutHaveALimit(t *testing.T) {
	p := begin(nil, t, opened(t, Config{}, t.TempDir()), needsFile)
	want := []rollout.FileDiff{{Path: "/app/old", Patch: "--- a/app/old\n+++ b/app/old\n@@ -1,1 +1,2 @@\n 1\n+2\n"}}
	require.Equal(t, want, p.step(bash("echo 2 >> old")).Diffs)
	// Each of these diffs has 29 KB, and a fork inherits what its parent has used.
	for _, name := range []string{"a", "b", "c", "d"} {
		require.NotEmpty(t, p.step(bash("seq 5000 > " + name)).Diffs[0].Patch)
	}
	require.Equal(t, []rollout.FileDiff{{Path: "/app/e", Missing: "rollout-limit"}}, p.fork(nil).step(bash("seq 5000 > e")).Diffs)
}

func TestADiffHidesTheSecretsOfTheJob(t *testing.T) {
	p := begin(nil, t, opened(t, Config{}, t.TempDir()), needsFile)
	ctx := secret.With(t.Context(), "a-Token-1234", "First-Line-1\nSecond-Line-2")
	_, tr, err := p.e.Step(ctx, p.Session, bash("{ echo a-Token-1234; echo First-Line-1; echo Second-Line-2; echo plain; } > f"))
	require.NoError(t, err)
	require.Contains(t, tr.Diffs[0].Patch, "@@\n+***\n+***\n+***\n+plain\n")
}

func TestWhatTheModelCauses(t *testing.T) {
	e := opened(t, Config{Limits: Limits{CallTime: 500 * time.Millisecond, ResultBytes: 40}}, t.TempDir())
	e.runner.Base.Disk = 1 << 20
	p := begin(nil, t, e, needsFile)
	for _, c := range [][2]string{
		{"echo Connection refused; exit 3", `^Connection refused\n\[exit code 3\]$`},
		{"kill -9 $$", `exit code 137`},
		{"seq 10000", `(?s)^1\n2\n.*\[48854 bytes are left out\].*\n10000\n$`},
		{`printf 'a\0\0\377b'`, "^a\uFFFDb$"},
		{"while :; do :; done", "time limit of 500ms"},
		{"rmdir /app/x; rm -r /app", ""},
		{"mkdir /app && touch /app/done", `(?s)^bash: the folder .* runs in /\n$`},
	} {
		require.Regexp(t, c[1], p.says(c[0]), c[0])
	}
	require.Equal(t, &rollout.Failure{Class: rollout.FailureVisible, Cause: env.CauseToolTimeout}, p.step(bash("sleep 1000")).Failure)
	require.Nil(t, p.step(bash("exit 1")).Failure, "an exit code is only an observation")
	p.says("sleep 1000 &")
	require.False(t, outside.Forkable(p.Workspace))
	end := p.step(bash("for f in a b c; do head -c 900000 /dev/zero > /app/$f; done"))
	require.True(t, end.Done)
	require.Equal(t, causeEnded, end.Failure.Cause)
	require.Zero(t, *end.Outcome)
}

func TestLimitsOfARollout(t *testing.T) {
	e := opened(t, Config{Limits: Limits{EpisodeTime: time.Second}}, t.TempDir())
	e.maxSaved = 100_000
	p := begin(nil, t, e, needsFile)
	p.says("head -c 60000 /dev/urandom > done")
	require.True(t, outside.Forkable(p.Workspace))
	p.says("head -c 60000 /dev/urandom > done")
	require.False(t, outside.Forkable(p.Workspace))
	end := p.step(bash("while :; do :; done"))
	require.Equal(t, rollout.StopTimeLimit, end.Stop)
	require.Equal(t, &rollout.Failure{Class: rollout.FailureTask, Cause: env.CauseTimeLimit}, end.Failure)
	require.EqualValues(t, 1, *end.Outcome)
}

func TestEditAndBlocks(t *testing.T) {
	p := begin(nil, t, opened(t, Config{Edit: true}, t.TempDir()), needsFile)
	for _, c := range []struct{ name, reply, want string }{
		{"two blocks", "Look: ```bash\ncat old\n```\n```bash\nrm old\n```", "1\n[only the first of 2 blocks has run]"},
		{"a block within the block", "```sh\ncat <<'E'\n```go\nx\n```\nE\n```", "```go\nx\n```\n"},
		{"no language", "```python\nx\n```\n1. Then\n   ```\n   echo a\n   ```\n", "a\n"},
		{"quoted output before the command", "```\nrm old\n```\n```shell\necho b\n```", "b\n"},
		{"a reply that was cut", "```bash\nrm old", notClosed},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := &played{t, p.e, p.Session}
			require.Equal(t, []rollout.Message{rollout.User(c.want)}, p.step(rollout.Text{Content: c.reply}).Observations)
		})
	}
	edit := func(path, old, text string) string {
		return p.step(call("edit", map[string]string{"path": path, "old": old, "new": text})).Observations[0].Content
	}
	p.says("cd /tmp")
	require.Equal(t, "[written]", edit("d/f", "", "echo a a b"))
	require.Contains(t, edit("d/f/g", "", "a"), "cannot write")
	require.Contains(t, edit("a\x00b", "", "a"), "no file can have")
	p.says("chmod +x d/f")
	require.Contains(t, edit("d/f", "a", "c"), "2 times")
	require.Contains(t, edit("missing", "a", "c"), "cannot read")
	edit("/tmp/d/f", "b", "c")
	require.Equal(t, "a a c\n", p.says("d/f"))
}

func TestLaterLifeGoesOnOnlyWithItsOwnFiles(t *testing.T) {
	const luck = "echo $SRANDOM | tee -a luck"
	dir := t.TempDir()
	var e *Env
	var log *replies.Log
	life := func() {
		if e != nil {
			require.NoError(t, e.close())
			require.NoError(t, log.Close())
		}
		var err error
		log, err = replies.Open(filepath.Join(dir, "replies"), replies.Header{})
		require.NoError(t, err)
		e = opened(t, Config{}, dir)
	}
	in := func(branch string) *replies.Answers { return log.Answers(t.Context(), "a", branch) }
	snapshots := func() []string {
		e.removing.Wait()
		all, err := filepath.Glob(filepath.Join(dir, "boxes", "kept", "*", "*", "manifest"))
		require.NoError(t, err)
		return all
	}
	life()
	p := begin(in("0"), t, e, needsFile)
	first := p.says(luck) + p.says(luck)
	second := p.says("sleep 1000 & " + luck)
	require.Len(t, snapshots(), 1, "only the last one is kept")
	require.NoError(t, p.Close())

	life()
	p = begin(in("0"), t, e, needsFile)
	require.Equal(t, first+second, p.says(luck)+p.says(luck)+p.says("sleep 1000 & "+luck))
	_, _, err := e.Step(p.Context(), p.Session, bash("cat luck"))
	require.Equal(t, blame.Neighbour, blame.Of(err), "the process is gone")
	require.NoError(t, p.Close())
	p = begin(in("0"), t, e, needsFile)
	require.Equal(t, first, p.says(luck)+p.says(luck))
	again := p.says("sleep 1000 & " + luck)
	require.NotEqual(t, second, again)
	require.Equal(t, first+again, p.says("cat luck"))
	require.NoError(t, p.Close())

	require.NoError(t, os.Remove(snapshots()[0]))
	life()
	p = begin(in("0"), t, e, needsFile)
	require.Equal(t, first, p.says(luck)+p.says(luck))
	fork := p.fork(in("1"))
	_, _, err = e.Step(t.Context(), fork.Session, bash("cat luck"))
	require.ErrorIs(t, err, replies.ErrStale)
	p = begin(in("0"), t, e, needsFile)
	anew := p.says(luck)
	require.Equal(t, anew, p.fork(in("1")).says("cat luck"))

	log.Finish("a")
	require.Empty(t, snapshots())
	require.NoError(t, log.Close())
}
