package harbor

import (
	"context"
	"errors"
	"math"
	"os"
	"path/filepath"
	"time"
)

// MainService is the container of a compose file in which commands run.
const MainService = "main"

// Hook is a command for another container of a compose file.
type Hook struct {
	Service, Command, User string
	Time                   time.Duration
}

// RunHook runs a hook, whose exit code does not count. serve.bash is not in that container, so nothing shows whether
// the hook has run if the call fails. It is not repeated, and the sandbox is lost.
func (s *Sandbox) RunHook(ctx context.Context, h Hook) error {
	request := map[string]any{"Name": s.name, "Service": h.Service, "Command": h.Command, "User": h.User, "Seconds": int(math.Ceil(h.Time.Seconds()))}
	err := s.provider.bridge.call(ctx, "hook", request, nil)
	if f, ok := errors.AsType[*failure](err); ok {
		return s.lose("a command of verifier.collect has failed: " + f.text)
	}
	return err
}

// Artifacts are the files that reach a verifier in a sandbox of its own.
type Artifacts struct {
	// List is the key artifacts of task.toml.
	List []any
	// folder is empty until they are collected.
	folder string
}

// Collect downloads the artifacts of some containers to this machine.
func (s *Sandbox) Collect(ctx context.Context, a *Artifacts, services ...string) error {
	if a.folder == "" {
		a.folder = s.scratchName()
	}
	return s.ask(ctx, "collect", map[string]any{"Artifacts": a.List, "Folder": filepath.Join(a.folder, "artifacts"), "Services": services})
}

// StopMain stops the main container, so that the model cannot change the others while they are read.
func (s *Sandbox) StopMain(ctx context.Context) error {
	return s.ask(ctx, "stop_main", map[string]any{})
}

// Deliver uploads artifacts to their places.
func (s *Sandbox) Deliver(ctx context.Context, a *Artifacts) error {
	if _, err := s.asRoot(ctx, ""); err != nil { // the puts that wait come first
		return err
	}
	return s.ask(ctx, "deliver", map[string]any{"Artifacts": a.List, "Folder": filepath.Join(a.folder, "artifacts")})
}

// Remove removes the artifacts from this machine.
func (a *Artifacts) Remove() {
	_ = os.RemoveAll(a.folder) // the folder above is removed with the job
}
