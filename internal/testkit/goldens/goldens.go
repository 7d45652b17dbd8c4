// Package goldens finds test data of other projects, which this repository does not hold.
package goldens

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"
)

// Path returns a file or folder under $FOCUS_GOLDENS, by default shared/goldens beside the
// checkout. If it is missing, the test fails where the variable is set, and is skipped elsewhere.
func Path(t testing.TB, name ...string) string {
	t.Helper()
	set := os.Getenv("FOCUS_GOLDENS")
	path := filepath.Join(cmp.Or(set, filepath.Join(checkout(t), "..", "shared", "goldens")), filepath.Join(name...))
	if _, err := os.Stat(path); err != nil {
		if set != "" {
			t.Fatalf("FOCUS_GOLDENS is set, but: %v", err)
		}
		t.Skipf("needs %s of the outside test data: set FOCUS_GOLDENS", filepath.Join(name...))
	}
	return path
}

// checkout returns the nearest folder with a go.mod, from the working directory upwards.
func checkout(t testing.TB) string {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}
