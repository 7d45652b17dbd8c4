// Package slowtest keeps long tests out of `go test ./...`, and has what tests need to run cheaply side by side.
//
// A test that leaves something out names FOCUS_SLOW_TESTS in its output. CI finds the slow tests by that.
package slowtest

import (
	"os"
	"os/exec"
	"sync"
	"testing"
)

// Mark skips a test unless FOCUS_SLOW_TESTS is set. `.ci/run` sets it.
func Mark(t testing.TB) {
	t.Helper()
	if os.Getenv("FOCUS_SLOW_TESTS") == "" {
		t.Skip("a slow test: set FOCUS_SLOW_TESTS=1 to run it")
	}
}

// runsWorker reports whether the python3 in the PATH is new enough for the worker.
var runsWorker = sync.OnceValue(func() bool {
	return exec.Command("python3", "-c", "import sys; sys.exit(sys.version_info < (3, 12))").Run() == nil
})

// NeedPython skips a test unless the python3 in the PATH can run the worker.
func NeedPython(t testing.TB) {
	t.Helper()
	if !runsWorker() {
		t.Skip("this test needs Python 3.12 or later as python3")
	}
}

// NeedAnyPython skips a test if there is no python3 in the PATH. Code in a sandbox also runs with an old one.
func NeedAnyPython(t testing.TB) {
	t.Helper()
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("this test needs python3")
	}
}
