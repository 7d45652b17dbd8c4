package jobs

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/internal/testkit/slowtest"
)

// releasedRun is a folder of testdata/released with a job and its run.
type releasedRun struct {
	name string
	// digest is that of the run as it lies there, from the program of its release or a later one.
	digest string
	// logged counts the replies in its log. It is 0 for a training.
	logged int64
}

func (r releasedRun) wasKilled() bool { return r.logged > 0 && strings.HasSuffix(r.name, "killed") }

func releasedJobs() []releasedRun {
	const noRows = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	return []releasedRun{
		{"killed", "fd78925a81ec25db2b88cfe381f4ee759f243ff39ce50ef0886fd926d3e2dc39", 22},
		{"0.2.0/mixture-killed", "3b6ddc0311ef79edd6f487fc557656146566cc32dac2eb1cc74b7ce17ae83349", 75},
		{"0.2.0/training", "cd2d24f8cbaea65218bdfd5e49e58c8ce4ccb3a3d0187364dcec34cbaa2bfeb5", 0},
		{"0.2.0/tree-folds", "20c9ad6dd55ed10cefb68a09d91d8dca27130436001a13f9edbf64e2c4f4a032", 88},
		{"0.3.0/program", "640c4bcb1d098e957f1174376327f1047ca219a5dcd138c6869d28d0558b388f", 8},
		{"0.3.0/rewind-killed", noRows, 16},
		{"0.3.0/teacher-masks", "06ef9951a7ecda6e14a260b2a35e29a9995ce8a2e3b5a3452cc8dc2f82ed4c0c", 30},
		{"0.3.0/training-starts", "a0283a3266fd5697ac6284a278b703e430e07a53831d7882a25974066e06277f", 0},
		{"0.4.0/pictures", "a3cdad1d148e0263d9cc824fd3f16a615d136f892e3222544e5c3441b1551825", 35},
		{"0.4.0/solve-killed", noRows, 30},
		{"0.4.0/two-agents", "bd652aa7acc102b6305def0ebb45b95da56e61b063e05d7375ae9f68fbdf167c", 24},
		{"0.5.0/manager-list", "93c3d6a9495ad179afbeb3a31ded445b77a10e1734548bd45cd8695310c27684", 118},
		{"0.5.0/methods-killed", "91e5cb4ceb0559997b2db396a7113744fdda0f265991cdb45ecbd5ca481f1a6d", 48},
		{"0.5.0/python-search", "841eb0eb16747f4f73b246281dd93ac525122de8b1363b4fce7460eca6ec2eef", 98},
		{"0.6.0/given-text", "a4586b71af740016bdec50806a3d57c74ee2d24eb8efc15550ad6bb802e50e4a", 42},
		{"0.6.0/guided-fold", "89b89e24075555f54b3ce492ad7f58da9ba61157900f46010d321c83550143cf", 54},
		{"0.6.0/questions-killed", "c64395b4beca2880470f321bb66617fcd133a093e742e5c8e7c7d2944713243e", 50},
		{"0.7.0/background-killed", "2148b409bfa9c93bcc25c0822b3d8d20d2af177f036ac98fe17d2da54ecd701d", 116},
		{"0.7.0/large-column", "ea9b87d6a149b28fff521194cca8f0f653f6ffb5467867803d8ab12c4cc5ab02", 16},
		{"0.7.0/training", "c64996a68eb132494401baaed6ebe0b3ea53a627a012ed56eae36932929df2b4", 0},
		{"0.8.0/lots-folds", "f6aadf3b0c2b3c8e8121589802e895aa8dd14a62efb198fbe678485640ece01b", 106},
		{"0.8.0/memory-killed", "cbc5cba3cacab98f4b2bc1a6005964727753d6ce11f03673e05b3e26e03a3983", 72},
		{"0.8.0/training-killed", "56adde2bbf8dfe5e83a0a875a5aea195e99d9a201a4a89e868871ee609105d23", 0},
	}
}

// enterCopy makes a copy of a folder of testdata/released the working directory.
func enterCopy(t *testing.T, name string) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(releasedRuns, name))))
	t.Chdir(dir)
}

// contentsOf returns everything in a folder by its path. A folder in it has no content.
func contentsOf(t *testing.T, dir string) map[string]string {
	all := map[string]string{}
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		var content []byte
		if err == nil && !entry.IsDir() {
			content, err = os.ReadFile(path)
		}
		all[path] = string(content)
		return err
	}))
	return all
}

// The digests are those that `focus verify` of 22e801a gives.
func TestReleasedRunsOfTheFirstFormats(t *testing.T) {
	enterCopy(t, ".")
	for run, digest := range map[string]string{
		"v1": "c0ee9f1efecd84024b9f0557f0b7eee8d89fe4ac81df03ecc4428b8ac7dc6332",
		"v2": "e5c64f8b81d0c629a96630e346960881a38f58f3766824c9d28c51fca42b3310",
		"v3": "fd78925a81ec25db2b88cfe381f4ee759f243ff39ce50ef0886fd926d3e2dc39",
	} {
		require.Equal(t, digest, gjson.Get(allPrinted(t, "verify", run, "--json"), "digest").String(), run)
		for _, command := range []string{"verify", "inspect"} {
			out := allPrinted(t, command, run, "--json")
			require.EqualValues(t, 4, gjson.Get(out, "rollouts").Int(), run)
			require.True(t, gjson.Get(out, "finished").Bool(), run)
		}
	}
}

func TestReleasedRunsStayAsTheyLie(t *testing.T) {
	for _, want := range releasedJobs() {
		t.Run(want.name, func(t *testing.T) {
			enterCopy(t, want.name)
			before := contentsOf(t, "run")
			_, out, errs := focus(t, "verify", "run", "--json")
			require.Equal(t, want.digest, gjson.Get(out, "digest").String(), errs)
			switch {
			case want.wasKilled():
				_, out, _ = focus(t, "inspect", "run", "--json")
				require.Equal(t, "false", gjson.Get(out, "finished").String())
				code, _, errs := focus(t, "run", "job.yaml", "--out", "run", "--resume")
				require.Equal(t, cmd.ExitRefused, code, errs)
				require.Contains(t, errs, " run job.yaml --reuse run --out run-2\n")
			case want.logged > 0:
				require.Equal(t, want.digest, ran(t, "job.yaml", "--out", "run", "--resume").Verified.Digest)
			}
			require.Equal(t, before, contentsOf(t, "run"))
		})
	}
}

// The stage `stored` lets the trainings go on.
func TestReleasedRunsGiveAllTheirReplies(t *testing.T) {
	for _, want := range releasedJobs() {
		if want.logged == 0 {
			continue
		}
		t.Run(want.name, func(t *testing.T) {
			if want.name != "killed" {
				slowtest.Mark(t)
				slowtest.NeedPython(t)
			}
			enterCopy(t, want.name)
			reused := ran(t, "job.yaml", "--reuse", "run", "--out", "again")
			require.Equal(t, want.logged, reused.Replies.Reused)
			if want.name == "0.4.0/pictures" {
				return // its mock server is gone
			}
			fresh := ran(t, "job.yaml", "--out", "fresh")
			require.Equal(t, fresh.Verified.Digest, reused.Verified.Digest)
			require.Equal(t, fresh.Replies.Asked-want.logged, reused.Replies.Asked, "the model is asked only for what the log lacks")
		})
	}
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
