package slowtest

import (
	"flag"
	"os"
	"os/exec"
	"strconv"
	"testing"
)

// Size returns quick in `go test ./...`, and full where the slow tests run too. It is for a number
// of cases or a list of them, where more cases try no other behaviour.
func Size[T any](t testing.TB, quick, full T) T {
	t.Helper()
	if os.Getenv("FOCUS_SLOW_TESTS") == "" {
		t.Log("a part of the cases: set FOCUS_SLOW_TESTS=1 for more")
		return quick
	}
	return full
}

// Sample returns some in `.ci/run`, and all in `.ci/run all`. It is for a slow test whose further
// cases repeat the same check.
func Sample[T any](some, all T) T {
	if os.Getenv("FOCUS_ALL_CASES") == "" {
		return some
	}
	return all
}

// FewerChecks lets rapid try only n inputs until the test ends, unless the slow tests run or the
// user has chosen a number. It sets a flag, so the test must not be parallel.
func FewerChecks(t testing.TB, n int) {
	t.Helper()
	checks := flag.Lookup("rapid.checks")
	before := checks.Value.String()
	if before != checks.DefValue || os.Getenv("RAPID_CHECKS") != "" {
		return
	}
	set := func(value string) {
		if err := checks.Value.Set(value); err != nil {
			t.Fatal(err)
		}
	}
	set(Size(t, strconv.Itoa(n), before))
	t.Cleanup(func() { set(before) })
}

// ballast counts as live memory, but nothing reads or writes it.
var ballast []byte

// CollectLess lets the heap grow by at least 64 MiB between two garbage collections, as the program
// does. With Go's own 4 MiB, tests that allocate much spend up to a third of their time collecting.
// Call it in TestMain.
func CollectLess() {
	if ballast == nil {
		ballast = make([]byte, 64<<20)
	}
}

// WithQuickPython runs the tests of a package that starts Python often. Use it in TestMain.
type WithQuickPython struct{ *testing.M }

// Run runs the tests. Their Python workers share compiled source, as those of all packages do in CI.
func (m WithQuickPython) Run() int {
	skipPythonShim()
	const bytecode = "FOCUS_TEST_BYTECODE"
	if os.Getenv(bytecode) != "" {
		return m.M.Run()
	}
	folder, err := os.MkdirTemp("", "focus-bytecode-")
	if err != nil {
		return m.M.Run() // each worker compiles for itself
	}
	defer func() { _ = os.RemoveAll(folder) }() // it is a temporary folder
	_ = os.Setenv(bytecode, folder)             // the name and the value are valid
	return m.M.Run()
}

// skipPythonShim puts the folder of the real python3 first in the PATH. The python3 of pyenv is a
// shell script that takes longer to start than Python itself.
func skipPythonShim() {
	folder, err := exec.Command("python3", "-c", "import os, sys; print(os.path.dirname(sys.executable), end='')").Output()
	if err != nil {
		return // the tests that need Python skip
	}
	_ = os.Setenv("PATH", string(folder)+string(os.PathListSeparator)+os.Getenv("PATH")) // the old PATH works too
}
