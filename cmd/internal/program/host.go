package program

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"focus/internal/client/child"
)

// startOnHost starts the command on the host, in a new folder. A supervisor process ends all its processes with the
// rollout.
func (p *Player) startOnHost(ctx context.Context, t *execution) (_ process, err error) {
	folder, err := os.MkdirTemp("", "focus-rollout-")
	if err != nil {
		return process{}, err
	}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(folder) // err says more
		}
	}()
	cmd, err := p.prepareOnHost(t, folder)
	if err != nil {
		return process{}, err
	}
	printed := &streams{hide: p.secretMasker(ctx, t)}
	cmd.Stdout = &printed.stdout
	cmd.Stderr = &printed.stderr
	tree, err := child.StartTree(ctx, cmd, folder)
	if err != nil {
		return process{}, err
	}
	return process{used: tree.Used, wait: func() exit { return waitOnHost(tree, printed) }}, nil
}

// waitOnHost waits for the end of the program.
func waitOnHost(tree *child.Tree, printed *streams) exit {
	code, err := tree.Wait()
	end := printed.exit(code)
	if err != nil {
		// The kernel sends SIGKILL when the machine has no memory left. That says nothing about the model,
		// so it is an error of the infrastructure and not a failure of the program.
		return exit{output: end.output, err: fmt.Errorf("the program was killed from outside (%w), as when the machine has no memory left: lower run.concurrency", err)}
	}
	return end
}

// prepareOnHost fills the folder of a rollout, and returns the command that runs there.
func (p *Player) prepareOnHost(t *execution, folder string) (*exec.Cmd, error) {
	home := filepath.Join(folder, "home")
	work := filepath.Join(folder, "work")
	temp := filepath.Join(folder, "tmp")
	row, err := p.givenRow(t.task)
	if err != nil {
		return nil, err
	}
	if p.config.Columns == nil {
		p.warnOfRemovedColumns(t.task, row)
	}
	prompt, pictures, err := promptWithFiles(t.task, ".")
	if err != nil {
		return nil, err
	}
	l, err := p.launch(t, t.session.URL(), home, prompt, row)
	if err != nil {
		return nil, err
	}
	for _, dir := range []string{work, temp} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(writeFiles(home, l.Files), writeFiles(work, pictures)); err != nil {
		return nil, err
	}
	env := append([]string{"PATH=" + os.Getenv("PATH"), "LANG=C.UTF-8", "TMPDIR=" + temp}, l.Env...)
	if userHome, err := os.UserHomeDir(); err == nil {
		// The program has another home, and must still find the packages of `pip install --user`.
		userBase := cmp.Or(os.Getenv("PYTHONUSERBASE"), filepath.Join(userHome, ".local"))
		env = append(env, "PYTHONUSERBASE="+userBase)
	}
	return &exec.Cmd{Args: l.Args, Env: env, Dir: work, Stdin: strings.NewReader(l.Input)}, nil
}

// writeFiles writes texts below a folder, by their relative paths.
func writeFiles(folder string, files map[string]string) error {
	for name, text := range files {
		file := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return err
		}
	}
	return nil
}
