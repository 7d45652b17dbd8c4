package sandbox

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
)

// System returns the system folders of the host, with a Python first in the PATH. The default for that is FOCUS_PYTHON,
// or python3 if there is one. With a [Config].Command, it returns the image that the command names.
func (h *Host) System(ctx context.Context, interpreter string) (Image, error) {
	if !h.Forks() {
		return Image{}, nil
	}
	interpreter = cmp.Or(interpreter, os.Getenv("FOCUS_PYTHON"))
	if interpreter == "" {
		interpreter = "python3"
		if _, err := exec.LookPath(interpreter); err != nil {
			// The user has asked for no Python, and a task may need only the shell.
			return Image{}, nil
		}
	}
	return h.once(ctx, "system "+interpreter, func() (Image, error) {
		python, err := FindPython(ctx, interpreter)
		if err != nil {
			return Image{}, err
		}
		path := filepath.Dir(python.Executable) + ":" + defaultPath
		return Image{Env: []string{"PATH=" + path}, ReadOnlyMounts: python.ShellPaths()}, nil
	})
}
