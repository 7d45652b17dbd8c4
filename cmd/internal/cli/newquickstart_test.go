package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
)

func TestNewQuickstartIsTheExample(t *testing.T) {
	want, err := job.Load(kinds.Builtin(), repository+"/examples/quickstart.yaml", nil)
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	code, _, errs := focus(t, "new", "quickstart")
	require.Equal(t, ExitDone, code, errs)
	got, err := job.Load(kinds.Builtin(), "quickstart/job.yaml", nil)
	require.NoError(t, err)
	require.JSONEq(t, string(want.JSON), string(got.JSON))

	code, _, errs = focus(t, "new", "quickstart")
	require.Equal(t, ExitRefused, code)
	require.Contains(t, errs, "has files already")
}
