package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/sandbox"
	"focus/internal/sandbox/sandboxtest"
	"focus/internal/testkit/slowtest"
)

// The stage `containers` of CI has the machines that allow less.
func TestDoctorTriesTheSandbox(t *testing.T) {
	slowtest.Mark(t)
	sandboxtest.Need(t)
	dir := t.TempDir()
	code, out, errs := focus(t, "doctor", "--sandbox-dir", dir, "--json")
	require.Equal(t, ExitDone, code, out+errs)
	var r sandboxReport
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.Equal(t, sandbox.Namespaces, r.Terminal)
	require.Equal(t, sandbox.Namespaces, r.Tests)
	require.Positive(t, r.Users)
	require.Equal(t, "in "+dir, r.Files)
}

func TestDoctorNamesAFolderThatCannotBeMade(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	code, out, _ := focus(t, "doctor", "--sandbox-dir", file)
	require.Equal(t, ExitRefused, code)
	require.Regexp(t, "^env: terminal  no sandbox\nreward: tests  no sandbox\nproblem .*sandbox.dir\n$", out)
}
