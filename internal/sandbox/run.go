package sandbox

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/wire"
)

const defaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Cmd is a program to run in a sandbox.
type Cmd struct {
	// Args begin with the program, which is looked for in the PATH.
	Args []string
	// Env is added to the environment variables of the image. Dir defaults to the image's.
	Env []string
	Dir string
	// AsRoot runs it as root, and not as the user of the image.
	AsRoot bool
	// Input is all that [Box.Run] lets it read.
	Input []byte
	// Time limits how long it would take on an idle machine with [Limits].CPUs cores. Default: a minute.
	Time time.Duration
	// Output is how many bytes are kept, half from the start and half from the end. Default 16 KiB, at most 32 MiB.
	Output int
	// Quiet drops the standard error, which is otherwise a part of the output.
	Quiet bool

	// image replaces the image of the sandbox, from which it differs in its user. [Box.As] sets it.
	image *Image
	// user does that for a rented sandbox.
	user string
}

// Limit names a limit that has ended a command.
type Limit = initproc.Limit

// The limits that end a command and leave the sandbox usable.
const (
	LimitTime   = initproc.LimitTime
	LimitMemory = initproc.LimitMemory
	// LimitDisk is for deleted files that are held open. Other files that are too large end the sandbox.
	LimitDisk      = initproc.LimitDisk
	LimitProcesses = initproc.LimitProcesses
)

// Result says how a command ended.
type Result struct {
	initproc.Exit
	// Output lacks Omitted bytes at its middle. It need not be UTF-8.
	Output []byte
}

// Run runs a command to its end. Processes that it leaves in the background live on.
func (b *Box) Run(ctx context.Context, c Cmd) (Result, error) {
	return b.run(ctx, b.command(c), c.Input)
}

func (b *Box) run(ctx context.Context, c initproc.Command, input []byte) (Result, error) {
	p, err := b.start(ctx, c, input)
	if err != nil {
		return Result{}, err
	}
	return p.Wait()
}

// Start starts a command to talk to. Its result has only its standard error.
func (b *Box) Start(ctx context.Context, c Cmd) (*Process, error) {
	command := b.command(c)
	command.Interactive = true
	return b.start(ctx, command, nil)
}

// command fills in the defaults of the image and of the container's runtime.
func (b *Box) command(c Cmd) initproc.Command {
	image := *cmp.Or(c.image, &b.spec.Image)
	dir := cmp.Or(b.defaults.Dir, "/")
	home := "/root"
	if image.IsSystem() && b.host.isolation == Namespaces {
		dir = "/app"
	}
	out := initproc.Command{
		Args: c.Args, Dir: cmp.Or(c.Dir, image.Dir, dir), Quiet: c.Quiet,
		Time: cmp.Or(c.Time, time.Minute), Output: min(cmp.Or(c.Output, 16<<10), wire.MaxData/2),
	}
	if b.rented != nil {
		return b.rentedCommand(c, out)
	}
	if !c.AsRoot {
		out.UID = image.UID
		out.GID = image.GID
		out.Groups = image.Groups
		home = cmp.Or(image.Home, home)
	}
	usual := []string{"HOME=" + home, "TERM=dumb", "PAGER=cat"}
	out.Env = mergeEnv([]string{"PATH=" + defaultPath, "LANG=C.UTF-8"}, b.defaults.Env, usual, image.Env, b.OpenLink().Env(), c.Env)
	return out
}

// Env returns the variables that each command gets, as NAME=value.
func (b *Box) Env() []string { return b.command(Cmd{}).Env }

// mergeEnv joins lists of NAME=value. A later value of a name replaces an earlier one.
func mergeEnv(lists ...[]string) (env []string) {
	for _, variable := range slices.Concat(lists...) {
		name, _, _ := strings.Cut(variable, "=")
		env = slices.DeleteFunc(env, func(v string) bool { return strings.HasPrefix(v, name+"=") })
		env = append(env, variable)
	}
	return env
}

// Process is a command that runs. Its calls end with the context of its start.
type Process struct {
	box    *Box
	ctx    context.Context
	id     int
	unread []byte
}

func (b *Box) start(ctx context.Context, c initproc.Command, input []byte) (*Process, error) {
	if len(c.Args) == 0 {
		return nil, errors.New("a command needs a program")
	}
	if err := b.endIfShort(b.tracker.Begin()); err != nil {
		return nil, err
	}
	p := &Process{box: b, ctx: ctx}
	// This is set before the start, because the command can break the sandbox before the answer comes.
	b.ranCommand.Store(true)
	c.FirstCore = b.takeCores()
	if _, err := b.call(ctx, initproc.OpStart, c, input, &p.id); err != nil {
		b.releaseCores()
		b.tracker.Abandon()
		return nil, err
	}
	select {
	case b.commandStarted <- struct{}{}:
	default:
	}
	return p, nil
}

// Write writes to the input of the command.
func (p *Process) Write(data []byte) (n int, err error) {
	for part := range slices.Chunk(data, maxTransfer) {
		if _, err := p.box.call(p.ctx, initproc.OpWrite, p.id, part, nil); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// Close closes the input of the command.
func (p *Process) Close() error {
	_, err := p.box.call(p.ctx, initproc.OpWrite, p.id, nil, nil)
	return err
}

// Read reads its standard output. It ends when no process holds that open, or when Wait has returned.
func (p *Process) Read(into []byte) (n int, err error) {
	if len(p.unread) == 0 {
		p.unread, err = p.box.call(p.ctx, initproc.OpRead, p.id, nil, nil)
		if len(p.unread) == 0 {
			return 0, cmp.Or(err, io.EOF)
		}
	}
	n = copy(into, p.unread)
	p.unread = p.unread[n:]
	return n, nil
}

// Used returns the time of the command so far, in steps of a tenth of a second.
func (p *Process) Used() (used time.Duration, err error) {
	_, err = p.box.call(p.ctx, initproc.OpUsed, p.id, nil, &used)
	return used, err
}

// Kill ends the command and its process group. Other processes of the sandbox live on.
func (p *Process) Kill() {
	_, _ = p.box.call(p.ctx, initproc.OpEnd, p.id, nil, nil) // an error has ended the box
}

// Wait waits for the end of the command, once. Output that was not read is lost.
func (p *Process) Wait() (r Result, err error) {
	r.Output, err = p.box.call(p.ctx, initproc.OpWait, p.id, nil, &r.Exit)
	p.box.releaseCores()
	if err == nil {
		// The sandbox's own limit comes first. A model that has filled the disk itself is to blame for that.
		err = p.box.checkResources(p.ctx)
	}
	if err != nil {
		p.box.tracker.Abandon()
		return r, err
	}
	// An exit code means nothing if the host ran out of something meanwhile, so that error comes with it.
	return r, p.box.checkOutcome(r)
}
