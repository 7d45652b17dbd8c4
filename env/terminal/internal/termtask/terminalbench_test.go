package termtask

import (
	"fmt"
	"testing"

	"focus/internal/sandbox/sandboxtest"
)

func TestTheTestsOfTerminalBenchSeeWhatProfilesExport(t *testing.T) {
	const verifier = `[ "$A" = 1 ] || [ "$A" = 2 ] || exit; echo '== short test summary info =='; [ $A = 1 ] && echo PASSED t::a || echo FAILED t::a`
	r := newRunner(t)
	task := read(t, terminalBenchRow(t, files{
		"docker-compose.yaml": fmt.Sprintf("services: {client: {image: %q}}", sandboxtest.Image(t)),
		"run-tests.sh":        verifier,
		"solution.sh":         "echo 'export A=1' >>~/.bashrc",
	}))
	checkAttempts(t, r, task, []attempt{
		{"in .bashrc, for interactive shells", `echo '[ -z "$PS1" ] || export A=1' >>~/.bashrc`, 1},
		{"in the profile of a login shell", "echo 'export A=1' >>/etc/profile", 1},
		{"a wrong value", "echo 'export A=2' >>~/.bashrc", 0},
		{"only in the shell of the model", "export A=1", 0},
		{"a profile that prints a summary", `echo 'echo == short test summary info ==' >>~/.bashrc`, 0},
		{"a profile that prints a summary among the tests", `echo 'echo == short test summary info == >&20' >>~/.bashrc`, 0},
		{"a profile that replaces the tests", `echo 'echo == short test summary info == >&20; exit' >>~/.bashrc`, 0},
	})
}
