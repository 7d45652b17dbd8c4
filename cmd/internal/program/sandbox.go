package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync"
	"time"

	"focus/internal/sandbox"
)

// The program's home and the gateway's port are the same in all sandboxes, because programs put them into their
// prompts. Tasks use other ports.
const (
	sandboxHome = "/tmp/.agent"
	sandboxPort = 61873
	// unlimited is the time limit that the sandbox gets for the program. The player keeps the real limit, because the
	// sandbox does not know when the program waits for the model.
	unlimited = 365 * 24 * time.Hour
)

// startInSandbox starts the command in the sandbox of its task.
func (p *Player) startInSandbox(ctx context.Context, t *execution) (process, error) {
	box := t.attempt.Box
	row, err := p.givenRow(t.task)
	if err != nil {
		return process{}, err
	}
	prompt, pictures, err := promptWithFiles(t.task, sandboxHome)
	if err != nil {
		return process{}, err
	}
	l, err := p.launch(t, fmt.Sprint("http://127.0.0.1:", sandboxPort), sandboxHome, prompt, row)
	if err != nil {
		return process{}, err
	}
	maps.Copy(l.Files, pictures)
	if err := putFiles(ctx, box, l.Files); err != nil {
		return process{}, err
	}
	listener, err := box.Listen(ctx, sandboxPort)
	if err != nil {
		return process{}, err
	}
	t.session.Serve(listener)
	l.Env = slices.Concat(t.git.variables(box.Env()), l.Env)
	// The program is started without the cancellation of ctx. [waitInSandbox] kills it when ctx ends, and waits for its
	// end, because the tests must not run beside it.
	started, err := box.Start(context.WithoutCancel(ctx), sandbox.Cmd{Args: l.Args, Env: l.Env, Time: unlimited, Output: 4 * maxOutput})
	if errors.Is(err, sandbox.ErrRefused) {
		// The image lacks the program. It then ends before its first request, which is no mistake of the model.
		return process{used: func() time.Duration { return 0 }, wait: func() exit { return exit{failure: err.Error()} }}, nil
	}
	if err != nil {
		return process{}, err
	}
	return process{
		used: func() time.Duration {
			used, _ := started.Used() // after an error, wait returns
			return used
		},
		wait: func() exit { return waitInSandbox(ctx, started, l.Input, &streams{hide: p.secretMasker(ctx, t)}) },
	}, nil
}

// putFiles writes files into the program's home in a sandbox. Anybody may change them, because the program can run as
// any user.
func putFiles(ctx context.Context, box *sandbox.Box, files map[string]string) error {
	folders := map[string]bool{sandboxHome: true}
	for name := range files {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			folders[path.Join(sandboxHome, dir)] = true
		}
	}
	var errs []error
	for _, dir := range slices.Sorted(maps.Keys(folders)) {
		errs = append(errs, box.Put(ctx, dir, fs.ModeDir|0o777, nil))
	}
	for name, text := range files {
		errs = append(errs, box.Put(ctx, path.Join(sandboxHome, name), 0o666, []byte(text)))
	}
	return errors.Join(errs...)
}

// waitInSandbox waits for the end of the program, and decides who has caused a bad end.
func waitInSandbox(ctx context.Context, started *sandbox.Process, input string, printed *streams) exit {
	var pipes sync.WaitGroup
	pipes.Go(func() {
		_, _ = io.WriteString(started, input) // a program need not read
		_ = started.Close()
	})
	pipes.Go(func() { _, _ = io.Copy(&printed.stdout, started) })
	stop := context.AfterFunc(ctx, started.Kill)
	result, err := started.Wait()
	stop()
	pipes.Wait()
	_, _ = printed.stderr.Write(result.Output) // a tail takes everything
	end := printed.exit(result.Code)
	switch {
	case errors.Is(err, sandbox.ErrEnded):
		// A command of the model has ended the sandbox, for example by filling its disk.
		return exit{output: end.output, failure: err.Error()}
	case err != nil:
		return exit{err: err}
	case result.Limit != "":
		// The model's commands share the memory and the processes of the sandbox with the program.
		return exit{output: end.output, failure: "the sandbox reached its limit of " + string(result.Limit)}
	}
	return end
}
