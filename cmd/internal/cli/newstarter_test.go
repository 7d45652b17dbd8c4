package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

func TestStartersAreTheExamples(t *testing.T) {
	for _, s := range starters {
		t.Run(s.name, func(t *testing.T) {
			source := filepath.Join(repository+"/examples", s.folder)
			dir := filepath.Join(t.TempDir(), "my job")
			code, out, errs := focus(t, "new", s.name, dir)
			require.Equal(t, ExitDone, code, errs)
			require.Regexp(t, `\nNext: .*'.*my job'`, out)

			originals, err := os.ReadDir(source)
			require.NoError(t, err)
			for _, file := range originals {
				if file.Name() == "__pycache__" || file.Name() == "runs" || strings.HasPrefix(file.Name(), ".") {
					assert.NoFileExists(t, filepath.Join(dir, file.Name()))
					continue
				}
				want, err := os.ReadFile(filepath.Join(source, file.Name()))
				require.NoError(t, err)
				got, err := os.ReadFile(filepath.Join(dir, file.Name()))
				require.NoError(t, err, "the patterns of examples/embed.go must match the file")
				assert.True(t, len(got) > 0 && strings.HasSuffix(string(want), string(got)), file.Name())
				assert.NotRegexp(t, `(?m)(^|[\s("'=])(\.\./|examples/|docs/)`, string(got), "%s names a file that only a clone has", file.Name())
				if filepath.Ext(file.Name()) == ".sh" {
					_, err := exec.LookPath(filepath.Join(dir, file.Name()))
					assert.NoError(t, err)
				}
			}

			script, _ := os.ReadFile(filepath.Join(dir, "run.sh")) // only recipes have one
			_, err = os.Stat(filepath.Join(dir, "check_gpus.py"))
			assert.Equal(t, strings.Contains(string(script), "check_gpus.py"), err == nil)

			code, _, errs = focus(t, "new", s.name, dir)
			require.Equal(t, ExitRefused, code)
			require.Contains(t, errs, "has files already")
		})
	}
}

// The scripts have one right and one wrong reply for each task. Which is which is plain from the task's text.
func TestSandboxStartersShowSuccessAndFailure(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	sandboxtest.Need(t)
	for _, c := range []struct {
		name  string
		right []string
		warns []string
	}{
		{"code", []string{"max(low,", "word.lower()", "input()\nprint", "n % 2"}, []string{"not-trainable"}},
		{"terminal", []string{"touch hello.txt", "rm old.log", "paste -sd+"}, []string{"not-trainable", "gradient-biased"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			out := newDir(t)
			code, _, errs := focus(t, "new", c.name, dir)
			require.Equal(t, ExitDone, code, errs)
			sum := ran(t, filepath.Join(dir, "job.yaml"), "--out", out, "--set", "sandbox.dir="+t.TempDir())
			require.Equal(t, len(c.right), sum.Groups)
			require.Zero(t, sum.Flat, "each task has both rewards")
			require.Zero(t, sum.Cut)
			var warned []string
			for _, w := range sum.Notices {
				warned = append(warned, w.Code.Name)
			}
			require.Equal(t, c.warns, warned)

			run, err := dataset.Read(out)
			require.NoError(t, err)
			for row, err := range run.Samples() {
				require.NoError(t, err)
				var text []byte
				for _, id := range row.TokenIDs[row.PromptLen:] {
					text = append(text, byte(id))
				}
				want := 0.0
				for _, part := range c.right {
					if strings.Contains(string(text), part) {
						want = 1
					}
				}
				require.EqualValues(t, want, *row.Reward, "%s", text)
			}
		})
	}
}

func TestContextStarterFolds(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	dir := t.TempDir()
	code, _, errs := focus(t, "new", "context", dir)
	require.Equal(t, ExitDone, code, errs)
	sum := ran(t, filepath.Join(dir, "job.yaml"), "--out", newDir(t), "--set", "tasks.count=1", "--set", "agent.max_steps=8")
	require.Positive(t, sum.Folds.Count)
	require.Zero(t, sum.Failed)
}

func TestAgentStarterNeedsItsNotes(t *testing.T) {
	slowtest.NeedPython(t)
	dir := t.TempDir()
	code, _, errs := focus(t, "new", "agent", dir)
	require.Equal(t, ExitDone, code, errs)
	for _, c := range []struct {
		name, setting   string
		solved          int
		withBothRewards int
	}{
		// A token of the script is a byte. The seed picks among the recorded notes, and twice picks some without the address.
		{"notes", "context.max_reply_tokens=600", 14, 2},
		{"masking", "context={kind: mask_observations, keep: 1, trigger: turns}", 0, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			sum := ran(t, filepath.Join(dir, "job.yaml"), "--out", newDir(t), "--set", c.setting,
				"--set", "agent.max_tokens=200", "--set", "policy={kind: scripted, path: testdata/granite-replies.yaml}")
			assert.EqualValues(t, 16, sum.Folds.Measured)
			assert.LessOrEqual(t, 3*sum.Folds.After, 2*sum.Folds.Before, "the folds free a third of the context")
			assert.EqualValues(t, 16, sum.Successes.Scored)
			assert.EqualValues(t, c.solved, sum.Successes.Count)
			assert.EqualValues(t, c.withBothRewards, sum.Groups-sum.Flat, "groups with both rewards")
		})
	}
}
