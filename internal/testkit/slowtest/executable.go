package slowtest

import (
	"os"
	"syscall"
	"testing"
)

// WriteExecutable writes a program that the test then runs. With os.WriteFile, a process that a parallel test starts
// meanwhile inherits the open file until its exec, and Linux refuses to run the program: "text file busy".
func WriteExecutable(t testing.TB, path, content string) {
	t.Helper()
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
		t.Fatal(err)
	}
}
