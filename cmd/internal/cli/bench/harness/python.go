package harness

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// Interpreters returns the absolute paths of the interpreters that exist: first the default one of
// focus, and then those of [Config].Pythons.
func (c Config) Interpreters() []string {
	var found []string
	standard := cmp.Or(os.Getenv("FOCUS_PYTHON"), "python3")
	for _, name := range append([]string{standard}, c.Pythons...) {
		path, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		// The players run in another folder, where a relative path would lead nowhere.
		if absolute, err := filepath.Abs(path); err == nil {
			found = append(found, absolute)
		}
	}
	return found
}

// PythonThatPasses returns the first interpreter in which a script exits with 0, or an empty string.
func (c Config) PythonThatPasses(ctx context.Context, script string, args ...string) string {
	args = append([]string{"-c", script}, args...)
	for _, python := range c.Interpreters() {
		if exec.CommandContext(ctx, python, args...).Run() == nil {
			return python
		}
	}
	return ""
}
