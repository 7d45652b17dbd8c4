package method

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env/python"
	"focus/internal/fault/blame"
)

// newBareBench has a Python that finds packages only in one folder.
func newBareBench(t *testing.T, packages string) *managerBench {
	t.Setenv("PYTHONPATH", packages)
	bare := filepath.Join(t.TempDir(), "python")
	require.NoError(t, os.WriteFile(bare, []byte("#!/bin/sh\nexec python3 -S \"$@\"\n"), 0o700))
	return newManagerBench(t, python.Config{Interpreter: bare})
}

func TestAMethodImportsItsTypesWithoutThePackage(t *testing.T) {
	b := newBareBench(t, t.TempDir())
	b.load(t, `
import focus_rollouts.scoring
from focus_rollouts import context, scoring, search
assert focus_rollouts.scoring.Node is scoring.Node and search.Tree
trigger = context.Turns(2)
def compact(c): pass`)
	_, err := b.tryLoad(t, "\nfrom focus_rollouts import Run", ManagerConfig{})
	require.ErrorContains(t, err, "focus_rollouts.Run needs the whole package")
}

func TestAMethodStillGetsAnInstalledPackage(t *testing.T) {
	installed := filepath.Join(t.TempDir(), "focus_rollouts")
	require.NoError(t, os.Mkdir(installed, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(installed, "__init__.py"), []byte("from . import context\nRun = 1"), 0o600))
	newBareBench(t, filepath.Dir(installed)).load(t, "\nfrom focus_rollouts import Run, context\ntrigger = context.Turns(2)\ndef compact(c): pass")
}

func TestAWorkerWithoutTheOwnersPackageStops(t *testing.T) {
	b := newBareBench(t, t.TempDir())
	b.job.Python.StandIn(python.Machine{Modules: []string{"focus_rollouts"}}, t.TempDir())
	_, err := reading{}.try(t, b.load(t, `
from focus_rollouts import context
def compact(c):
    try:
        from focus_rollouts import Run
    except ImportError:
        pass`))
	require.ErrorContains(t, err, "the coordinator of the run has the module focus_rollouts")
	require.Equal(t, blame.Job, blame.Of(err))
}
