package program

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"focus/internal/child"
	"focus/internal/sandbox"
)

// These are the same in all sandboxes, because programs put them into their prompts. Tasks use other ports.
const (
	boxedHome = "/tmp/.agent"
	boxedPort = 61873
	// unlimited is the limit that the sandbox gets. It does not know when the program waits for the model.
	unlimited = 365 * 24 * time.Hour
)

// startBoxed starts the command in the sandbox of its task.
func (p *Player) startBoxed(ctx context.Context, t *trial) (running, error) {
	box := t.attempt.Box
	// The model can read this file, so it has only what is known to be no secret.
	row, err := json.Marshal(map[string]any{"id": t.task.ID, "prompt": promptOf(t.task), "messages": t.task.Messages})
	if err != nil {
		return running{}, err
	}
	l, err := p.launch(t, fmt.Sprint("http://127.0.0.1:", boxedPort), boxedHome, row)
	if err == nil {
		err = putFiles(ctx, box, l.Files)
	}
	if err != nil {
		return running{}, err
	}
	listener, err := box.Listen(ctx, boxedPort)
	if err != nil {
		return running{}, err
	}
	t.session.Serve(listener)
	// The end of ctx kills it, and Wait must see that, or the tests would run beside it.
	process, err := box.Start(context.WithoutCancel(ctx), sandbox.Cmd{Args: l.Args, Env: l.Env, Time: unlimited})
	if errors.Is(err, sandbox.ErrRefused) {
		return running{used: func() time.Duration { return 0 }, wait: func() ending { return ending{failure: err.Error()} }}, nil
	} else if err != nil {
		return running{}, err
	}
	return running{
		used: func() time.Duration {
			used, _ := process.Used() // after an error, wait returns
			return used
		},
		wait: func() ending { return waitBoxed(ctx, process, l.Input) },
	}, nil
}

// putFiles writes the home of the program, which can be any user.
func putFiles(ctx context.Context, box *sandbox.Box, files map[string]string) error {
	folders := map[string]bool{boxedHome: true}
	for name := range files {
		for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
			folders[path.Join(boxedHome, dir)] = true
		}
	}
	var errs []error
	for _, dir := range slices.Sorted(maps.Keys(folders)) {
		errs = append(errs, box.Put(ctx, dir, fs.ModeDir|0o777, nil))
	}
	for name, text := range files {
		errs = append(errs, box.Put(ctx, path.Join(boxedHome, name), 0o666, []byte(text)))
	}
	return errors.Join(errs...)
}

func waitBoxed(ctx context.Context, process *sandbox.Process, input string) ending {
	var printed child.Log
	var pipes sync.WaitGroup
	pipes.Go(func() {
		_, _ = io.WriteString(process, input) // a program need not read
		_ = process.Close()
	})
	pipes.Go(func() { _, _ = io.Copy(&printed, process) })
	stop := context.AfterFunc(ctx, process.Kill)
	result, err := process.Wait()
	stop()
	pipes.Wait()
	if len(strings.TrimSpace(string(result.Output))) > 0 {
		_, _ = printed.Write(append([]byte{'\n'}, result.Output...))
	}
	switch {
	case errors.Is(err, sandbox.ErrEnded):
		return ending{failure: err.Error()}
	case err != nil:
		return ending{err: err}
	case result.Limit != "":
		return ending{failure: "the sandbox reached its limit of " + string(result.Limit)}
	case result.Code != 0:
		return ending{failure: lastWords(fmt.Sprint("exit code ", result.Code), printed.Last(keptLines))}
	}
	return ending{}
}
