package cmd

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/slowtest"
	"focus/rollout"
)

// testdata/released has a run of each format, and one of 22e801a that was killed.
// The digests are those that `focus verify` of 22e801a gives.
func TestReleasedRuns(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/released")))
	t.Chdir(dir)
	field := func(command, run, name string) string {
		_, out, errs := focus(t, command, run, "--json")
		require.NotEmpty(t, out, errs)
		return gjson.Get(out, name).String()
	}

	require.Equal(t, "false", field("verify", "killed/run", "finished"))
	require.Equal(t, "false", field("inspect", "killed/run", "finished"))
	resumed := ran(t, "killed/job.yaml", "--out", "killed/run", "--resume")
	require.EqualValues(t, 8, resumed.Replies.Replayed)

	for _, want := range []struct{ run, rollouts, digest string }{
		{"v1", "4", "c0ee9f1efecd84024b9f0557f0b7eee8d89fe4ac81df03ecc4428b8ac7dc6332"},
		{"v2", "4", "e5c64f8b81d0c629a96630e346960881a38f58f3766824c9d28c51fca42b3310"},
		{"v3", "4", "fd78925a81ec25db2b88cfe381f4ee759f243ff39ce50ef0886fd926d3e2dc39"},
		{"killed/run", "12", "d71d98e53553d691204c3269cebef3c8b350de2ea9b0fb55166b556af51fe3b3"},
	} {
		code, out, errs := focus(t, "verify", want.run)
		require.Equal(t, ExitDone, code, out+errs)
		require.Equal(t, want.digest, field("verify", want.run, "digest"), want.run)
		for _, command := range []string{"verify", "inspect"} {
			require.Equal(t, want.rollouts, field(command, want.run, "rollouts"), want.run)
			require.Equal(t, "true", field(command, want.run, "finished"), want.run)
		}
	}
}

// The digests are those that the program of 0.2.0 gives. The stage `stored` lets its training go on.
func TestRunsOfTheLastRelease(t *testing.T) {
	slowtest.Mark(t)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/released/0.2.0")))
	const tree = "20c9ad6dd55ed10cefb68a09d91d8dca27130436001a13f9edbf64e2c4f4a032"
	for run, want := range map[string]string{
		"tree-folds":     tree,
		"mixture-killed": "3b6ddc0311ef79edd6f487fc557656146566cc32dac2eb1cc74b7ce17ae83349",
		"training":       "cd2d24f8cbaea65218bdfd5e49e58c8ce4ccb3a3d0187364dcec34cbaa2bfeb5",
	} {
		_, out, errs := focus(t, "verify", filepath.Join(dir, run, "run"), "--json")
		require.Equal(t, want, gjson.Get(out, "digest").String(), run+errs)
	}

	t.Chdir(filepath.Join(dir, "tree-folds"))
	reused := ran(t, "job.yaml", "--reuse", "run", "--out", "again")
	require.Equal(t, storedRows(t, "run"), storedRows(t, "again")) // format 4 gives equal rows another digest
	require.Zero(t, reused.Replies.Asked)

	t.Chdir(filepath.Join(dir, "mixture-killed"))
	resumed := ran(t, "job.yaml", "--out", "run", "--resume")
	require.Equal(t, "ba4edf55f2b7183d5f9dcfc21df1c0ca339671b24382d92863a0234e48275bf9", resumed.Verified.Digest)
	require.EqualValues(t, 44, resumed.Replies.Replayed)
}

// storedRows returns the samples of a run as JSON, by their ids.
func storedRows(t *testing.T, dir string) map[rollout.SampleID]string {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	out := map[rollout.SampleID]string{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		text, err := json.Marshal(s)
		require.NoError(t, err)
		out[s.SampleID] = string(text)
	}
	require.NotEmpty(t, out)
	return out
}

func TestThePackagesHaveTheVersionOfTheProgram(t *testing.T) {
	_, out, _ := focus(t, "version", "--json")
	version := gjson.Get(out, "version").String()
	for file, line := range map[string]string{
		"pyproject.toml": "\nversion = %q\n", "dataset/python/pyproject.toml": "\nversion = %q\n",
		"dataset/python/focus_rollouts/__init__.py": "\n__version__ = %q\n", "docs/reference/limits.md": "\n| %s |",
	} {
		text, err := os.ReadFile(filepath.Join("..", file))
		require.NoError(t, err)
		require.Contains(t, string(text), fmt.Sprintf(line, version), file)
	}
}
