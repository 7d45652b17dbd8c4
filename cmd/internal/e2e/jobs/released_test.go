package jobs

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// testdata/released has a run of each format, and one of 22e801a that was killed.
// The digests are those that `focus verify` of 22e801a gives.
func TestReleasedRuns(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(releasedRuns)))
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
		require.Equal(t, cmd.ExitDone, code, out+errs)
		require.Equal(t, want.digest, field("verify", want.run, "digest"), want.run)
		for _, command := range []string{"verify", "inspect"} {
			require.Equal(t, want.rollouts, field(command, want.run, "rollouts"), want.run)
			require.Equal(t, "true", field(command, want.run, "finished"), want.run)
		}
	}
}

// The digests are those that the program of 0.7.0 gives.
func TestReleasedRunsOf070(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(releasedRuns+"/0.7.0")))
	verifyReleased(t, dir, []releasedRun{
		{"large-column", "ea9b87d6a149b28fff521194cca8f0f653f6ffb5467867803d8ab12c4cc5ab02"},
	})

	t.Run("background-killed", func(t *testing.T) {
		slowtest.Mark(t)
		t.Chdir(filepath.Join(dir, "background-killed"))
		resumed := ran(t, "job.yaml", "--out", "run", "--resume")
		require.Equal(t, "b412d3ff900eb99e293b154f3d18dcdbeee7d51e8e34181b74435b72132e832a", resumed.Verified.Digest)
		require.EqualValues(t, 76, resumed.Replies.Replayed)
		require.EqualValues(t, 59, resumed.Replies.Asked)
	})

	t.Run("the log of large-column", func(t *testing.T) {
		slowtest.Mark(t)
		slowtest.NeedPython(t)
		t.Chdir(filepath.Join(dir, "large-column"))
		reused := ran(t, "job.yaml", "--reuse", "run", "--out", "again")
		require.Equal(t, storedRows(t, "run"), storedRows(t, "again"))
		require.Zero(t, reused.Replies.Asked)
	})
}

// The digests are those that the program of 0.6.0 gives.
func TestReleasedRunsOf060(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(releasedRuns+"/0.6.0")))
	finished := []releasedRun{
		{"given-text", "a4586b71af740016bdec50806a3d57c74ee2d24eb8efc15550ad6bb802e50e4a"},
		{"guided-fold", "89b89e24075555f54b3ce492ad7f58da9ba61157900f46010d321c83550143cf"},
	}
	verifyReleased(t, dir, finished)

	t.Run("questions-killed", func(t *testing.T) {
		slowtest.Mark(t)
		slowtest.NeedPython(t)
		t.Chdir(filepath.Join(dir, "questions-killed"))
		resumed := ran(t, "job.yaml", "--out", "run", "--resume")
		require.Equal(t, "d41f5cca0ab01c6310489b5980e8b3332903c6c592559f5a3c2705dfc5d759fb", resumed.Verified.Digest)
		require.EqualValues(t, 17, resumed.Replies.Replayed)
		require.EqualValues(t, 49, resumed.Replies.Asked)
	})

	for _, want := range finished {
		t.Run("the log of "+want.name, func(t *testing.T) {
			slowtest.Mark(t)
			slowtest.NeedPython(t)
			t.Chdir(filepath.Join(dir, want.name))
			reused := ran(t, "job.yaml", "--reuse", "run", "--out", "again")
			require.Equal(t, storedRows(t, "run"), storedRows(t, "again"))
			require.Zero(t, reused.Replies.Asked)
		})
	}
}

// The digests are those that the program of 0.5.0 gives.
func TestReleasedRunsOf050(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(releasedRuns+"/0.5.0")))
	finished := []releasedRun{
		{"manager-list", "93c3d6a9495ad179afbeb3a31ded445b77a10e1734548bd45cd8695310c27684"},
		{"python-search", "841eb0eb16747f4f73b246281dd93ac525122de8b1363b4fce7460eca6ec2eef"},
	}
	verifyReleased(t, dir, finished)

	t.Run("methods-killed", func(t *testing.T) {
		slowtest.Mark(t)
		slowtest.NeedPython(t)
		t.Chdir(filepath.Join(dir, "methods-killed"))
		resumed := ran(t, "job.yaml", "--out", "run", "--resume")
		require.Equal(t, "f2950567c1cc122fa6617a738e1342ce2eb13a9c3df05927a8d5c84a05e852a9", resumed.Verified.Digest)
		require.EqualValues(t, 38, resumed.Replies.Replayed)
		require.EqualValues(t, 42, resumed.Replies.Asked)
	})

	for _, want := range finished {
		t.Run("the log of "+want.name, func(t *testing.T) {
			slowtest.Mark(t)
			slowtest.NeedPython(t)
			t.Chdir(filepath.Join(dir, want.name))
			reused := ran(t, "job.yaml", "--reuse", "run", "--out", "again")
			require.Equal(t, storedRows(t, "run"), storedRows(t, "again"))
			require.Zero(t, reused.Replies.Asked)
		})
	}
}

// The digests are those that the program of 0.4.0 gives.
func TestReleasedRunsOf040(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(releasedRuns+"/0.4.0")))
	verifyReleased(t, dir, []releasedRun{
		{"pictures", "a3cdad1d148e0263d9cc824fd3f16a615d136f892e3222544e5c3441b1551825"},
		{"two-agents", "bd652aa7acc102b6305def0ebb45b95da56e61b063e05d7375ae9f68fbdf167c"},
	})

	t.Run("solve-killed", func(t *testing.T) {
		t.Chdir(filepath.Join(dir, "solve-killed"))
		resumed := ran(t, "job.yaml", "--out", "run", "--resume")
		require.Equal(t, "76ec57ffbf8251a0674209c41f93d3cbf49fc07d7250ec609cbd7d61b8fb6897", resumed.Verified.Digest)
		require.EqualValues(t, 30, resumed.Replies.Replayed)
		require.EqualValues(t, 12, resumed.Replies.Asked)
	})

	t.Run("the log of two-agents", func(t *testing.T) {
		slowtest.Mark(t)
		slowtest.NeedPython(t)
		t.Chdir(filepath.Join(dir, "two-agents"))
		reused := ran(t, "job.yaml", "--reuse", "run", "--out", "again")
		require.Equal(t, storedRows(t, "run"), storedRows(t, "again"))
		require.Zero(t, reused.Replies.Asked)
	})
}

// The digests are those that the program of 0.3.0 gives. The stage `stored` lets its training go on.
func TestReleasedRunsOf030(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(releasedRuns+"/0.3.0")))
	verifyReleased(t, dir, []releasedRun{
		{"teacher-masks", "06ef9951a7ecda6e14a260b2a35e29a9995ce8a2e3b5a3452cc8dc2f82ed4c0c"},
		{"program", "640c4bcb1d098e957f1174376327f1047ca219a5dcd138c6869d28d0558b388f"},
		{"training-starts", "a0283a3266fd5697ac6284a278b703e430e07a53831d7882a25974066e06277f"},
	})

	t.Run("rewind-killed", func(t *testing.T) {
		t.Chdir(filepath.Join(dir, "rewind-killed"))
		resumed := ran(t, "job.yaml", "--out", "run", "--resume")
		require.Equal(t, "fa1f9659bbf92e058e613ab1b4ba735988e1eabeeef47bcf5c5efafef5b549dd", resumed.Verified.Digest)
		require.EqualValues(t, 16, resumed.Replies.Replayed)
		require.EqualValues(t, 31, resumed.Replies.Asked)
	})

	t.Run("the log of program", func(t *testing.T) {
		slowtest.Mark(t)
		slowtest.NeedPython(t)
		t.Chdir(filepath.Join(dir, "program"))
		reused := ran(t, "job.yaml", "--reuse", "run", "--out", "again")
		require.Equal(t, storedRows(t, "run"), storedRows(t, "again"))
		require.Zero(t, reused.Replies.Asked)
	})
}

// releasedRun is a folder with a job and its run, and the digest that the release gives for the run.
type releasedRun struct{ name, digest string }

func verifyReleased(t *testing.T, dir string, runs []releasedRun) {
	for _, want := range runs {
		t.Run(want.name, func(t *testing.T) {
			_, out, errs := focus(t, "verify", filepath.Join(dir, want.name, "run"), "--json")
			require.Equal(t, want.digest, gjson.Get(out, "digest").String(), errs)
		})
	}
}

// The digests are those that the program of 0.2.0 gives. The stage `stored` lets its training go on.
func TestReleasedRunsOf020(t *testing.T) {
	slowtest.Mark(t)
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(releasedRuns+"/0.2.0")))
	verifyReleased(t, dir, []releasedRun{
		{"tree-folds", "20c9ad6dd55ed10cefb68a09d91d8dca27130436001a13f9edbf64e2c4f4a032"},
		{"mixture-killed", "3b6ddc0311ef79edd6f487fc557656146566cc32dac2eb1cc74b7ce17ae83349"},
		{"training", "cd2d24f8cbaea65218bdfd5e49e58c8ce4ccb3a3d0187364dcec34cbaa2bfeb5"},
	})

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
		if v := s.Info.Volatile; s.Kind == dataset.KindFold || v != nil && v.Episode != nil {
			s.Info.Volatile = nil // it has the request for notes or the episode, which releases before 0.5.0 did not store
		}
		s.Info.Volatile = cmp.Or(s.Info.Volatile, &dataset.VolatileInfo{})
		s.Info.Volatile.Outline = nil // releases before 0.6.0 did not store it
		for i := range s.Info.Volatile.Rewrites {
			s.Info.Volatile.Rewrites[i].Reason = "" // 0.6.0 did not store it
		}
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
	for _, c := range []struct{ file, line string }{
		{"pyproject.toml", "\nversion = %q\n"},
		{"python/pyproject.toml", "\nversion = %q\n"},
		{"python/focus_rollouts/__init__.py", "\n__version__ = %q\n"},
		{"CHANGELOG.md", "\n| %s |"},
	} {
		t.Run(c.file, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(repository, c.file))
			require.NoError(t, err)
			require.Contains(t, string(text), fmt.Sprintf(c.line, version), c.file)
		})
	}
}
