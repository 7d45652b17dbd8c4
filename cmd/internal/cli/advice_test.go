package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/rundir"
)

func TestErrorsOfATrainingNameNoFlagThatItLacks(t *testing.T) {
	for _, cause := range []error{syscall.ENOSPC, dataset.ErrDamaged, job.ErrBadRow, errors.Join(dataset.ErrHoldsRun, rundir.ErrNoManifest)} {
		err := advised(WithAdvice(cause, adviceForFolderOfTraining(cause)), "runs/a", job.Summary{})
		require.NotContains(t, err.Error(), "--re")
		require.Greater(t, len(err.Error()), len(cause.Error()), "it says what to do")
	}
}

func TestErrorsOfARunNameTheFlagThatHelps(t *testing.T) {
	for _, c := range []struct {
		name, want string
		err        error
	}{
		{"a full disk", "write x: no space left on device; when the disk can be written to again, continue the run with --resume", &fs.PathError{Op: "write", Path: "x", Err: syscall.ENOSPC}},
		{"a damaged run", "--reuse runs/a --out NEW_FOLDER", dataset.ErrDamaged},
		{"other code", "Restore it, or start a new run with --reuse", job.ErrOtherCode},
		{"a folder with a run", "continue it with --resume", dataset.ErrHoldsRun},
		{"a run without a manifest", "delete the run with --replace", errors.Join(dataset.ErrHoldsRun, rundir.ErrNoManifest)},
	} {
		t.Run(c.name, func(t *testing.T) {
			require.ErrorContains(t, advised(fmt.Errorf("run: %w", c.err), "runs/a", job.Summary{}), c.want)
		})
	}
}
