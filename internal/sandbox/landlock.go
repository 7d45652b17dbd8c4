package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"focus/internal/sandbox/internal/initproc"
)

// LandlockOptions make a host under Landlock weaker than this machine allows. They are for tests.
type LandlockOptions struct {
	// MaxABI is the newest version of Landlock to use. Default: the kernel's version.
	MaxABI int
	// SameUser keeps the user id of the job, as where no other is possible.
	SameUser bool
}

// NewForCode is [New] for a caller that only puts plain files and runs the host's programs on them, with [Box.Run] and
// [Box.Start]. Where no namespaces can be made, Landlock confines those.
func NewForCode(ctx context.Context, c Config) (*Host, error) {
	h, errNamespaces := New(ctx, c)
	if !errors.As(errNamespaces, new(*UnavailableError)) {
		return h, errNamespaces
	}
	h, err := NewLandlock(ctx, c, LandlockOptions{})
	if err != nil {
		return nil, cmp.Or(ctx.Err(), fmt.Errorf("%w\n`reward: tests` could use Landlock in place of namespaces, but: %w", errNamespaces, err))
	}
	return h, nil
}

// NewLandlock returns a host under Landlock, also where namespaces would work.
func NewLandlock(ctx context.Context, c Config, o LandlockOptions) (*Host, error) {
	return newHost(ctx, c, func(h *Host, ctx context.Context) error {
		h.isolation = Landlock
		return h.startLandlock(ctx, o)
	})
}

// Refusal returns the first thing that a command has asked for in vain, and that it would have got with namespaces,
// such as "a server on a port". It is empty except under Landlock, and after the end of the sandbox.
func (b *Box) Refusal(ctx context.Context) (what string) {
	if b.host.isolation == Landlock {
		_, _ = b.call(ctx, initproc.OpRefusal, struct{}{}, nil, &what) // the next call has this error too
	}
	return what
}
