package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing/fstest"

	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/internal/sandbox/internal/harbor"
	"focus/internal/sandbox/internal/initproc"
)

// The types of sandboxes that are rented through Harbor.
type (
	// HarborConfig names an environment of Harbor.
	HarborConfig = harbor.Config
	// Environment describes a sandbox as a task of Harbor does.
	Environment = harbor.Environment
	// Network is what a rented sandbox may reach.
	Network = harbor.Network
	// Hook is a command for another container of a compose file.
	Hook = harbor.Hook
	// Artifacts are the files that reach a verifier in a sandbox of its own.
	Artifacts = harbor.Artifacts
)

// ErrRentedLost says that a rented sandbox does not answer, although its provider works. A new one may.
var ErrRentedLost = harbor.ErrLost

// IsOfProvider reports whether an error hits all rented sandboxes, as an outage or a rejected key does.
func IsOfProvider(err error) bool { return errors.As(err, new(harbor.ProviderError)) }

// MainService is the container of a compose file in which commands run.
const MainService = harbor.MainService

// RentedParallel is how many rollouts or replies have a rented sandbox at once, unless the job says otherwise.
const RentedParallel = 32

// connection answers the calls of package initproc.
type connection interface {
	Call(ctx context.Context, op string, request any, data []byte, result any) ([]byte, error)
	Close()
}

// startHarbor starts the bridge, which also ends the sandboxes that killed jobs have left.
func (h *Host) startHarbor(ctx context.Context) (err error) {
	h.isolation = Rented
	h.removeStaleJobs(os.RemoveAll)
	// A sandbox that is left costs money, so it is named also if nobody has asked for warnings.
	place := harbor.Place{Records: filepath.Join(h.Dir, "harbor"), Scratch: h.jobDir, Warnings: h.Warnings.Or(cmp.Or[io.Writer](h.Notice, os.Stderr))}
	h.provider, err = harbor.Open(ctx, *h.Harbor, place, h.Replace)
	if err != nil {
		// A colon right after the key would make the job report it as env.sandbox.harbor.
		return blame.Mark(blame.Job, fmt.Errorf("sandbox.harbor (%s): %w", h.Harbor.Type, err))
	}
	return nil
}

// rentedWarnings returns what differs from focus's own sandboxes.
func (h *Host) rentedWarnings() []string {
	return []string{"focus cannot tell when a machine of sandbox.harbor runs out of memory, disk or processes"}
}

// CheckNetwork returns an error if the code of replies would have an open network in a rented sandbox, and the job has
// not chosen that.
func (h *Host) CheckNetwork(networks ...Network) error {
	isOpen := slices.ContainsFunc(networks, func(n Network) bool { return !n.Restricted })
	if !isOpen || h.Downloads == DownloadsTests || h.Downloads == DownloadsAll {
		return nil
	}
	warnings := h.Warnings.Or(h.Notice)
	warnings.WarnEach(notice.SandboxOnline, "a terminal task would have all of the network in sandbox.harbor, so the model could fetch a published solution. "+
		"Write `sandbox.downloads: tests` to leave the network to the tests, or `sandbox.downloads: all`")
	if warnings.StopsAt(notice.SandboxOnline) {
		return blame.Mark(blame.Job, warnings.Err())
	}
	return nil
}

// openRented is [Host.Open] for a rented sandbox. s has the limits of the task, and not yet the defaults.
func (h *Host) openRented(ctx context.Context, s Spec) (_ *Box, err error) {
	if s.From != "" || len(s.ReadOnlyMounts) > 0 {
		return nil, errors.New("a sandbox of sandbox.harbor has no snapshots, and no files of this machine")
	}
	if s.Image.definition == nil {
		s.Image.Dir = cmp.Or(s.Image.Dir, "/app")
		s.Image.definition, err = h.provider.Default()
		if err != nil {
			return nil, err
		}
	}
	rented, err := h.provider.Start(ctx, harbor.Spec{
		Definition: s.Image.definition, User: s.Image.user, Dir: s.Image.Dir,
		Memory: cmp.Or(s.Memory, h.Limits.Memory), CPUs: s.CPUs, Networks: s.Networks,
	})
	if err != nil {
		return nil, err
	}
	s.CPUs = 0 // it takes no core of this machine
	b := &Box{host: h, spec: s, client: rented, rented: rented, ended: make(chan struct{})}
	b.stop = func() (bool, error) { return true, nil } // closing the client ends it
	h.mu.Lock()
	h.boxes[b] = struct{}{}
	h.mu.Unlock()
	if _, err := b.call(ctx, initproc.OpSetUp, nil, nil, &b.defaults); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// Define returns the image of a task of Harbor, for a rented sandbox. If the task names none, it gets the image that
// base names, or else [harbor.DefaultImage].
func (h *Host) Define(ctx context.Context, task string, e Environment, base Image) (Image, error) {
	return h.once(ctx, "environment of "+task, func() (Image, error) {
		if e.Section["docker_image"] != nil || hasFile(e.Files, "Dockerfile") || hasFile(e.Files, composeFile) {
			return h.define(e, "of "+task)
		}
		section := map[string]any{"docker_image": cmp.Or(base.Name, harbor.DefaultImage)}
		maps.Copy(section, e.Section)
		e.Section = section
		if base.IsSystem() && section["workdir"] == nil {
			section["workdir"] = "/app" // Harbor copies the files of the environment there
		}
		image, err := h.define(e, "of "+task)
		image.Dir, _ = section["workdir"].(string)
		return image, err
	})
}

const composeFile = "docker-compose.yaml"

func hasFile(files fs.FS, name string) bool {
	if files == nil {
		return false
	}
	_, err := fs.Stat(files, name)
	return err == nil
}

func (h *Host) define(e Environment, name string) (Image, error) {
	d, err := h.provider.Define(e)
	if errors.Is(err, ErrImage) {
		err = blame.BadTask(err)
	}
	return Image{Name: name, definition: d}, err
}

// pullRented leaves it to the provider to fetch the image, at the first start.
func (h *Host) pullRented(reference string) (Image, error) {
	return h.define(Environment{Section: map[string]any{"docker_image": reference}}, reference)
}

// buildRented leaves it to the provider to build the image. Harbor builds only the file Dockerfile, to its last stage.
func (h *Host) buildRented(b Build) (Image, error) {
	if b.Target != "" || len(b.Args) > 0 {
		return Image{}, blame.BadTask(fmt.Errorf("%w: sandbox.harbor cannot build with a target or arguments. Build the image, and name it in the task", ErrImage))
	}
	text, err := fs.ReadFile(b.Context, cmp.Or(b.Dockerfile, "Dockerfile"))
	if err != nil {
		return Image{}, fmt.Errorf("%w: %w", ErrImage, err)
	}
	return h.define(Environment{Files: buildContext{b.Context, text}}, "of "+b.For)
}

// buildContext is a folder with a Dockerfile at its top. It hides a compose file there, which Harbor would run.
type buildContext struct {
	fs.FS
	dockerfile []byte
}

func (c buildContext) with(name string) fs.FS {
	if name == "Dockerfile" {
		return fstest.MapFS{name: {Data: c.dockerfile, Mode: 0o644}}
	}
	return c.FS
}

func (c buildContext) Open(name string) (fs.File, error)      { return c.with(name).Open(name) }
func (c buildContext) ReadLink(name string) (string, error)   { return fs.ReadLink(c.FS, name) }
func (c buildContext) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(c.with(name), name) }

func (c buildContext) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(c.FS, name)
	if err != nil || path.Clean(name) != "." {
		return entries, err
	}
	entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return e.Name() == composeFile || e.Name() == "Dockerfile" })
	dockerfile, err := fs.ReadDir(c.with("Dockerfile"), ".")
	return append(entries, dockerfile...), err
}

// rentedCommand completes a command with the defaults that the provider's own exec has.
func (b *Box) rentedCommand(c Cmd, out initproc.Command) initproc.Command {
	out.Dir = cmp.Or(c.Dir, b.spec.Image.Dir, b.defaults.Dir)
	out.User = c.user
	if c.AsRoot {
		out.User = "root"
	}
	first := []string{"PATH=" + defaultPath, "LANG=C.UTF-8"}
	out.Env = mergeEnv(first, b.defaults.Env, []string{"TERM=dumb", "PAGER=cat"}, b.spec.Image.Env, c.Env)
	return out
}

// asRented is [Box.As]. The provider changes the user, and would fail without an answer for one that is missing.
func (b *Box) asRented(ctx context.Context, c Cmd, user string) (Cmd, error) {
	c.user = cmp.Or(user, initproc.ImageUser)
	name, _, _ := strings.Cut(user, ":")
	if name == "root" || strings.Trim(name, "0123456789") == "" {
		return c, nil
	}
	users, err := b.table(ctx, "/etc/passwd", homeField+1)
	if err == nil && lookUp(users, name, nil) == nil {
		err = fmt.Errorf("%w: there is no user %q", ErrRefused, name)
	}
	return c, err
}

// Rented returns what only a rented sandbox can do, or nil.
func (b *Box) Rented() *harbor.Sandbox { return b.rented }

// RemoveEach removes paths as [Box.Remove] does, and goes on after one that is refused. It returns the last error.
func (b *Box) RemoveEach(ctx context.Context, names []string) (err error) {
	if b.rented != nil && len(names) > 0 {
		_, err = b.call(ctx, harbor.OpRemoveEach, names, nil, nil)
		return err
	}
	for _, name := range names {
		err = cmp.Or(b.Remove(ctx, name), err)
		if err != nil && !errors.Is(err, ErrRefused) {
			break
		}
	}
	return err
}
