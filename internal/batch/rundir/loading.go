package rundir

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"focus/internal/fault/stalefile"
	"focus/policy"
)

// loadingName is a file that exists while servers load the weights that it names.
const loadingName = "loading.json"

// Loading calls load. If the process dies meanwhile, [FinishLoading] finds the weights.
func (w Weights) Loading(claim *Claim, dir string, load func() error) error {
	if err := w.write(claim, filepath.Join(dir, loadingName)); err != nil {
		return err
	}
	err := load()
	if errors.Is(err, context.Canceled) && !errors.Is(err, policy.ErrWeightsKept) {
		return err // the load was cut off, as by the death of the process
	}
	return errors.Join(err, ForgetLoading(claim, dir))
}

// FinishLoading calls load if a process has died in [Weights.Loading]. It does not change the run.
func FinishLoading(dir string, load func(Weights) error) error {
	w, err := readWeights(filepath.Join(dir, loadingName))
	if err != nil || w == (Weights{}) {
		return err
	}
	return load(w)
}

// ForgetLoading notes that no server waits for weights.
func ForgetLoading(claim *Claim, dir string) error {
	err := stalefile.Retry(func() error { return claim.Remove(filepath.Join(dir, loadingName)) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
