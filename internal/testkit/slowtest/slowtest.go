// Package slowtest keeps long tests out of `go test ./...`, and has what tests need to run cheaply side by side.
//
// A test that leaves something out names FOCUS_SLOW_TESTS in its output. CI finds the slow tests by that.
package slowtest

import (
	"os"
	"os/exec"
	"testing"
)

// Mark skips a test unless FOCUS_SLOW_TESTS is set. `.ci/run` sets it.
func Mark(t testing.TB) {
	t.Helper()
	if os.Getenv("FOCUS_SLOW_TESTS") == "" {
		t.Skip("a slow test: set FOCUS_SLOW_TESTS=1 to run it")
	}
}

// NeedPython skips a test if there is no python3 in the PATH.
func NeedPython(t testing.TB) {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("this test needs python3")
	}
}
