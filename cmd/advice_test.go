package cmd

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/run/job"
	"focus/cmd/internal/run/rundir"
	"focus/dataset"
)

func TestErrorsOfARunNameTheFlagThatHelps(t *testing.T) {
	for want, err := range map[string]error{
		"write x: no space left on device; when the disk can be written to again, continue the run with --resume": &fs.PathError{Op: "write", Path: "x", Err: syscall.ENOSPC},
		"--reuse runs/a --out NEW_FOLDER":             dataset.ErrDamaged,
		"Restore it, or start a new run with --reuse": job.ErrOtherCode,
		"continue it with --resume":                   dataset.ErrHoldsRun,
		"delete the run with --replace":               errors.Join(dataset.ErrHoldsRun, rundir.ErrNoManifest),
	} {
		require.ErrorContains(t, advised(fmt.Errorf("run: %w", err), "runs/a"), want)
	}
}
