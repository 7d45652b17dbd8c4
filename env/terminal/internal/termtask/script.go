package termtask

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/sandbox"
)

// setUpTimeout limits each step that prepares a sandbox.
const setUpTimeout = 10 * time.Minute

func (t *Task) solveTimeout() time.Duration { return cmp.Or(t.AgentTime, time.Hour) }

// bash returns a command that runs a script. The script comes as input, so it can be long, and no other
// process sees it.
func bash(script string, limit time.Duration, args ...string) sandbox.Cmd {
	const run = `IFS= read -r -d '' __script; exec </dev/null; eval "$__script"`
	return sandbox.Cmd{Args: append([]string{"bash", "--norc", "-c", run, "bash"}, args...), Input: []byte(script), Time: limit}
}

func asRoot(c sandbox.Cmd) sandbox.Cmd {
	c.AsRoot = true
	c.Env = append([]string{"HOME=/root"}, c.Env...)
	return c
}

func quote(word string) string { return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'" }

// quoteAll returns words for a command line, each with a blank after it.
func quoteAll(words []string) (line string) {
	for _, word := range words {
		line += quote(word) + " "
	}
	return line
}

// errFailed says that a command which prepares or inspects a sandbox has failed, for example with an exit code other
// than 0.
var errFailed = errors.New("has failed")

// mustRun runs a command that has to succeed, and returns its output.
func mustRun(ctx context.Context, box *sandbox.Box, step string, c sandbox.Cmd) (string, error) {
	r, err := box.Run(ctx, c)
	switch {
	case err != nil:
		return "", fmt.Errorf("%s: %w", step, err)
	case r.Limit != "":
		return "", fmt.Errorf("%s %w at its %s limit: %s", step, errFailed, r.Limit, tail(string(r.Output), quoteBytes))
	case r.Code != 0:
		return "", fmt.Errorf("%s %w with the code %d: %s", step, errFailed, r.Code, tail(string(r.Output), quoteBytes))
	}
	return string(r.Output), nil
}

// causedInSandbox reports whether a program in the sandbox can be the cause of an error, for example by ending the
// sandbox or by writing a reward file that is too long. Any other error is the host's fault.
func causedInSandbox(err error) bool {
	if blame.IsShortage(err) { // check this first: a shortage can be joined with the refusal that it has caused
		return false
	}
	return errors.Is(err, sandbox.ErrEnded) || errors.Is(err, sandbox.ErrRefused) || errors.Is(err, errFailed)
}

// blameTask marks an error of a sandbox in which no model has acted as the fault of the task.
func blameTask(err error) error {
	if causedInSandbox(err) {
		// The error is not wrapped. Otherwise a setup that fails in the verifier's new sandbox would look like
		// damage by the model, and score 0.
		return unusable("%v", err)
	}
	return err
}

// unusable returns the error for a task that cannot work here.
func unusable(format string, args ...any) error {
	return blame.BadTask(fmt.Errorf(format, args...))
}

// quoteBytes is how many bytes of a command's output an error message quotes.
const quoteBytes = 300

// tail returns the last bytes of an output, as valid UTF-8.
func tail(text string, maxBytes int) string {
	text = strings.TrimSpace(text)
	if len(text) > maxBytes {
		text = "…" + text[len(text)-maxBytes:]
	}
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", ""), "")
}

// testsDir is where Harbor and Terminal-Bench put the tests.
const testsDir = "/tests"

// putFolder copies a folder of a task into a sandbox.
func putFolder(ctx context.Context, box *sandbox.Box, to string, files fs.FS, name string) error {
	folder, err := fs.Sub(files, name)
	if err != nil {
		return err
	}
	return errors.Join(box.Put(ctx, to, fs.ModeDir|0o755, nil), box.PutAll(ctx, to, folder))
}

// putScript copies a file of a task into a sandbox, where anybody can run it.
func putScript(ctx context.Context, box *sandbox.Box, to string, files fs.FS, name string) error {
	text, err := fs.ReadFile(files, name)
	if err != nil {
		return err
	}
	return box.Put(ctx, to, 0o755, text)
}

// makeWritableFolders makes folders in which anybody can write.
func makeWritableFolders(ctx context.Context, box *sandbox.Box, dirs ...string) (err error) {
	for _, dir := range dirs {
		err = errors.Join(err, box.Put(ctx, dir, fs.ModeDir|0o777, nil))
	}
	return err
}
