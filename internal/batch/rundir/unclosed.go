package rundir

import (
	"os"
	"path/filepath"

	"focus/dataset"
)

// unclosedName is an empty file that exists if a trainer has ended without closing its job. The job then still closes
// the run, so the manifest cannot tell a killed training from a finished one.
const unclosedName = "unclosed"

// MarkUnclosed notes that the trainer has ended without closing its job.
func MarkUnclosed(claim *Claim, dir string) error {
	return dataset.WriteFile(claim, filepath.Join(dir, unclosedName), nil)
}

// ForgetUnclosed removes the note of an earlier job in the same folder.
func ForgetUnclosed(claim *Claim, dir string) error {
	if !IsUnclosed(dir) {
		return nil
	}
	return claim.Remove(filepath.Join(dir, unclosedName))
}

// IsUnclosed reports whether the last trainer of the run has ended without closing its job.
func IsUnclosed(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, unclosedName))
	return err == nil
}
