package codetests

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"focus/internal/fault/blame"
	"focus/internal/sandbox"
)

// box is what this package uses of a [sandbox.Box]. With a fake in its place, the rules for verdicts are tested without
// a sandbox.
type box interface {
	Put(ctx context.Context, name string, mode fs.FileMode, content []byte) error
	Get(ctx context.Context, name string, limit int64) ([]byte, error)
	Run(ctx context.Context, c sandbox.Cmd) (sandbox.Result, error)
	Start(ctx context.Context, c sandbox.Cmd) (process, error)
	KillAll(ctx context.Context) error
	CheckHost() error
	Refusal(ctx context.Context) string
	Close()
}

// process is what this package uses of a [sandbox.Process].
type process interface {
	io.ReadWriter
	Wait() (sandbox.Result, error)
}

type realBox struct{ *sandbox.Box }

func (b realBox) Start(ctx context.Context, c sandbox.Cmd) (process, error) {
	return b.Box.Start(ctx, c)
}

// boxOpener returns a function that opens a sandbox in which the Python interpreter py can run.
func boxOpener(host *sandbox.Host, py interpreter) func(context.Context) (box, error) {
	return func(ctx context.Context) (box, error) {
		b, err := host.Open(ctx, py.spec())
		return realBox{b}, err
	}
}

// codeCanCause reports whether the code in a sandbox can be the cause of an error. It can call os._exit
// (errNoAnswer), fill the disk (ErrEnded), or delete the Python that the next test needs (ErrRefused).
func codeCanCause(err error) bool {
	// A script that the host has ended for lack of memory gives no answer either, so check for a shortage first.
	if blame.IsShortage(err) {
		return false
	}
	return errors.Is(err, errNoAnswer) || errors.Is(err, sandbox.ErrEnded) || errors.Is(err, sandbox.ErrRefused)
}
