package termtask

import (
	"cmp"
	"context"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"focus/internal/sandbox"
)

// keepAlive is the command that keeps a container alive. A sandbox needs no such command, and cannot be snapshotted
// while a process lives.
const keepAlive = "sleep infinity"

// container has what a task adds to its image, such as a working folder, variables and files.
type container struct {
	// user is the user for the model's commands, and serviceUser is the user for the container's own commands. Default:
	// the USER of the image.
	dir, user, serviceUser string
	env                    []string
	// entrypoint and command replace the ENTRYPOINT and the CMD of the image.
	entrypoint, command []string
	// folders are created in each sandbox, and any user can write in them.
	folders []string
	copies  []fileCopy
	health  []healthcheck
}

// healthcheck is a command that succeeds when the servers of the task are ready.
type healthcheck struct {
	command string
	timeout time.Duration
}

// asUser returns a command that runs as a user. As with `docker exec`, the default is the container's user, and not the
// model's.
func (c container) asUser(ctx context.Context, box *sandbox.Box, user string, command sandbox.Cmd) (sandbox.Cmd, error) {
	user = cmp.Or(user, c.serviceUser)
	if user == c.user {
		return command, nil
	}
	return box.As(ctx, command, user)
}

// fileCopy is a file or folder of the task, and its place in the sandbox.
type fileCopy struct {
	files    fs.FS
	from, to string
}

func (c fileCopy) put(ctx context.Context, box *sandbox.Box, dir string) error {
	if !path.IsAbs(c.to) {
		c.to = path.Join(dir, c.to)
	}
	if info, err := fs.Stat(c.files, c.from); err == nil && info.IsDir() {
		return putFolder(ctx, box, c.to, c.files, c.from)
	}
	return putScript(ctx, box, c.to, c.files, c.from)
}

// workingFolder returns the folder in which the commands of a sandbox start.
func workingFolder(ctx context.Context, box *sandbox.Box) (string, error) {
	dir, err := mustRun(ctx, box, "pwd", bash("pwd -P", setUpTimeout))
	return strings.TrimSuffix(dir, "\n"), err
}

// putFiles makes the folders and copies the files that Docker would mount before it starts a container.
func (c container) putFiles(ctx context.Context, box *sandbox.Box) error {
	if c.dir != "" {
		if err := makeWritableFolders(ctx, box, c.dir); err != nil {
			return err
		}
	}
	if err := makeWritableFolders(ctx, box, c.folders...); err != nil {
		return err
	}
	if c.copies == nil {
		return nil
	}
	dir, err := workingFolder(ctx, box)
	if err != nil {
		return err
	}
	for _, one := range c.copies {
		if err := one.put(ctx, box, dir); err != nil {
			return err
		}
	}
	return nil
}

// startScript starts the first command of a container in the background. It waits until that ends, or has had some
// seconds to start its servers.
const startScript = `"$@" >/dev/null 2>&1 &
for ((i = 0; i < 100; i++)); do kill -0 $! 2>/dev/null || break; sleep 0.05; done`

// firstCommand returns what a container of the image would run, without the part that only keeps it alive.
// It returns nil if nothing else is left.
func (c container) firstCommand(image sandbox.Image) []string {
	entrypoint := image.Entrypoint
	command := image.Cmd
	if c.entrypoint != nil {
		// As in Docker Compose, a new entrypoint also drops the command of the image.
		entrypoint = c.entrypoint
		command = nil
	}
	if c.command != nil {
		command = c.command
	}
	args := slices.Concat(entrypoint, command)
	withoutKeepAlive := strings.NewReplacer(keepAlive, "true", "tail -f /dev/null", "true")
	for i := range args {
		args[i] = withoutKeepAlive.Replace(args[i])
	}
	switch withoutKeepAlive.Replace(strings.Join(args, " ")) {
	case "", "true", "sh -c true":
		return nil
	}
	return args
}

// startServices runs the first command of the container, and waits for its healthchecks.
func (c container) startServices(ctx context.Context, box *sandbox.Box, image sandbox.Image) error {
	run := func(step string, command sandbox.Cmd) error {
		command, err := c.asUser(ctx, box, "", command)
		if err != nil {
			return err
		}
		_, err = mustRun(ctx, box, step, command)
		return err
	}
	if args := c.firstCommand(image); args != nil {
		if err := run("the first command of the container", bash(startScript, setUpTimeout, args...)); err != nil {
			return err
		}
	}
	for _, check := range c.health {
		if err := run("the healthcheck", bash(`until bash -c "$1"; do sleep 0.2; done`, check.timeout, check.command)); err != nil {
			return err
		}
	}
	return nil
}
