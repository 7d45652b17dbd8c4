package jobs

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/testkit/slowtest"
)

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == programLink {
		cmd.Main(cmd.Builtin())
	}
	slowtest.CollectLess()
	goleak.VerifyTestMain(slowtest.WithQuickPython{M: m})
}

// programLink is the name under which the test program is focus itself.
const programLink = "focus-of-tests"

// focusProgram returns the path of focus, for a test that needs a process. A build would take seconds.
func focusProgram(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	link := filepath.Join(t.TempDir(), programLink)
	require.NoError(t, os.Symlink(self, link))
	return link
}

const (
	repository = "../../../.."
	quickstart = repository + "/examples/quickstart.yaml"
	// modelDir is the bundled checkpoint as a folder.
	modelDir     = repository + "/policy/tinylm/model"
	releasedRuns = repository + "/cmd/testdata/released"
)

// none is the configuration of a kind without keys.
type none struct{}

// focus runs a command line.
func focus(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = cmd.Run(t.Context(), cmd.Builtin(), args, &out, &errs)
	return code, out.String(), errs.String()
}

// jobFile writes a job.
func jobFile(t *testing.T, text string) string {
	t.Helper()
	return textFile(t, "job.yaml", text)
}

func newDir(t *testing.T) string { return filepath.Join(t.TempDir(), "run") }

// ran runs a job that must succeed.
func ran(t *testing.T, args ...string) job.Summary {
	t.Helper()
	code, out, errs := focus(t, append([]string{"run", "--json", "--quiet"}, args...)...)
	require.Equal(t, cmd.ExitDone, code, errs)
	var sum job.Summary
	require.NoError(t, json.Unmarshal([]byte(out), &sum), out)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	return sum
}

// textFile writes a file.
func textFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// allPrinted runs a command that must succeed, and returns both of its outputs.
func allPrinted(t *testing.T, args ...string) string {
	t.Helper()
	code, out, errs := focus(t, args...)
	require.Equal(t, cmd.ExitDone, code, errs)
	return out + errs
}
