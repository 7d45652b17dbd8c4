package cmd

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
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
