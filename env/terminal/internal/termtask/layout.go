package termtask

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"focus/internal/sandbox"
)

// layout says where the files of a task's test runner can lie. It is small, because a job keeps the layout of each
// task.
type layout struct {
	dir string
	// variables are the environment variables with which the verifier starts.
	variables map[string][]string
	// targets has the paths to which symbolic links in the image lead, by the name of their part of the test runner.
	targets map[string][]string
}

// profileTimeout limits a run of the shell's profiles, such as ~/.bashrc, which the model can have written.
const profileTimeout = 20 * time.Second

// layoutVariables are the variables that say where programs and modules are found.
var layoutVariables = []string{"PWD", "PATH", "HOME", "BASH_ENV", "PYTHONPATH", "TEST_DIR"}

// printVariables returns a shell command that prints a zero byte, and then each of layoutVariables followed by a zero
// byte.
func printVariables() string {
	return `printf '%s\0' "" "$` + strings.Join(layoutVariables, `" "$`) + `"`
}

// with returns the layout with the values that [printVariables] has printed. ok is false for any other output.
func (l layout) with(output string) (_ layout, ok bool) {
	values := strings.Split(output, "\x00")
	if len(values) != len(layoutVariables)+2 {
		return l, false
	}
	variables := map[string][]string{}
	maps.Copy(variables, l.variables)
	for i, name := range layoutVariables {
		variables[name] = appendNew(slices.Clip(variables[name]), values[i+1])
	}
	l.variables = variables
	return l, true
}

// firstLayout returns the folder and the variables with which the verifier starts.
func (t *Task) firstLayout(ctx context.Context, box *sandbox.Box) (layout, error) {
	c := bash("cd -P .; "+printVariables(), setUpTimeout)
	c.Env = t.testEnv
	output, err := mustRun(ctx, box, "the shell", c)
	if err != nil {
		return layout{}, err
	}
	l, ok := layout{}.with(output)
	if !ok || len(l.variables["PWD"]) == 0 {
		return l, fmt.Errorf("the shell %w: it printed %.100q", errFailed, output)
	}
	l.dir = path.Clean(l.variables["PWD"][0])
	return l, nil
}

// withProfiles adds to a layout the variables that the shell's profiles in a sandbox export, if the verifier reads
// them. After `echo 'PATH=/tmp/mine:$PATH' >>~/.bashrc`, a /tmp/mine/pytest is the test runner.
func (t *Task) withProfiles(ctx context.Context, box *sandbox.Box, l layout) (layout, error) {
	readsProfiles := slices.ContainsFunc(t.partsOf(l), func(p part) bool { return p.name == profilesPart })
	if !readsProfiles && !t.sameShell {
		return l, nil
	}
	got, err := t.runTests(ctx, box, asRoot(bash(t.inTestSession("-c "+quote(printVariables())), profileTimeout)))
	// Ignore output that cannot be read. A profile that ends the shell is itself a change of the test runner, and is
	// put back.
	l, _ = l.with(got.Output)
	return l, err
}
