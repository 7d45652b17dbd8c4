package sandbox

import (
	"cmp"
	"context"
	"io"
	"os"

	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/supervisor"
)

// Isolation names what keeps the sandboxes of a [Host] apart from the machine.
type Isolation string

// The kinds of isolation.
const (
	// Namespaces is isolation by Linux namespaces, with an overlay for the files. Only these sandboxes have snapshots.
	Namespaces Isolation = "namespaces"
	// Container is one that [Config].Command starts.
	Container Isolation = "sandbox.command"
	// Landlock confines processes of the host, with seccomp. Only [NewForCode] chooses it.
	Landlock Isolation = "Landlock"
	// Rented is whatever the environment of [Config].Harbor gives.
	Rented Isolation = "sandbox.harbor"
)

// Isolation returns the kind of the sandboxes.
func (h *Host) Isolation() Isolation { return h.isolation }

// Describe names the isolation in a few words, with what decides its worth.
func (h *Host) Describe() string {
	switch {
	case h.isolation == Landlock:
		return h.landlock.String()
	case h.isolation == Namespaces && h.Cgroups():
		return "namespaces with cgroups"
	case h.isolation == Namespaces:
		return "namespaces without cgroups"
	case h.isolation == Container:
		return "containers of sandbox.command"
	case h.isolation == Rented:
		return "Harbor's environment " + h.Harbor.Type
	}
	return string(h.isolation)
}

// startIsolation chooses the kind of the sandboxes, and prepares them.
func (h *Host) startIsolation(ctx context.Context) error {
	if h.Harbor != nil {
		return h.startHarbor(ctx)
	}
	if len(h.Command) > 0 {
		h.isolation = Container
		h.removeStaleJobs(os.RemoveAll)
		return nil
	}
	h.isolation = Namespaces
	if err := h.startSupervisor(ctx); err != nil {
		return cmp.Or(ctx.Err(), h.explain(ctx, err))
	}
	return nil
}

// startInit starts the init process of the sandbox, sets b.stop, and returns the stream to that process.
// It adds to setup what the kind of isolation needs.
func (b *Box) startInit(ctx context.Context, setup *initproc.Setup) (io.ReadWriteCloser, error) {
	if b.host.isolation == Container {
		return b.startCommand(ctx)
	}
	if b.host.isolation == Landlock {
		return b.startUnderLandlock(setup)
	}
	setup.Root = supervisor.Root
	setup.Filter = b.host.filter
	return b.startNamespaces(ctx)
}
