package sandbox

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gofrs/flock"
	"golang.org/x/sync/errgroup"

	"focus/internal/client/downloads"
	"focus/internal/fault/notice"
	"focus/internal/host/ctxsync"
	"focus/internal/sandbox/internal/cgroup"
	"focus/internal/sandbox/internal/harbor"
	"focus/internal/sandbox/internal/images"
	"focus/internal/sandbox/internal/shortage"
	"focus/internal/sandbox/internal/supervisor"
)

// Config says where and how the sandboxes of a job run.
type Config struct {
	// Dir is a folder on a local disk for the files of sandboxes. Jobs can share it. Default: focus/sandboxes
	// in the user's cache.
	Dir string
	// Snapshots is a folder on the same file system, whose snapshots stay until they are released.
	// Default: they are removed with the sandboxes.
	Snapshots string
	// Command starts the init process elsewhere and connects its input and output. In its words, {image} is the name
	// of the image and {focus} the path of this program. A word with {from} and {to} is repeated for each read-only
	// mount. [InitArgument] is appended. Default: namespaces of focus.
	Command []string
	// Harbor names an environment of Harbor, from which the sandboxes are rented. It can be nil.
	Harbor *HarborConfig
	// Replace has the images to take in place of others, also after FROM. The key * stands for all.
	Replace map[string]string
	// Cache is the most bytes of unpacked images in Dir, apart from those in use, and also of downloads. Default 50 GiB.
	Cache int64
	// Downloads says who may download in a terminal task: "tests" or "all". Default: nobody.
	Downloads string
	// Hosts are the only hosts to download from. Default: all public ones.
	Hosts []string
	// Limits are the defaults of a [Spec].
	Limits Limits
	// NoCgroups leaves all limits to the init process, as on a machine that gives no cgroups.
	NoCgroups bool
	// Job is what the host shares with the others of its job, such as the paths that no sandbox may read. It is nil
	// outside a job.
	Job *Job `json:"-"`
	// Notice gets a line that names the isolation, the [Host.Problems], and a line for each image that is fetched or
	// built. It can be nil.
	Notice io.Writer
	// Warnings is the channel of a job, which then gets the warnings in place of Notice. It is nil outside a job.
	Warnings *notice.Channel `json:"-"`
}

const defaultCache = 50 << 30

// Host makes sandboxes. It is safe for concurrent use.
type Host struct {
	Config
	isolation Isolation
	// jobDir is this host's folder in Dir. lock tells other jobs that it is in use.
	jobDir string
	lock   *flock.Flock
	// supervisor and images are nil except with [Namespaces], and filter is the seccomp program of those.
	supervisor *supervisor.Client
	filter     []byte
	cgroups    cgroup.Group
	images     *images.Store
	// watch is nil unless the sandboxes run on this machine.
	watch *shortage.Watch
	// fewThreads says that sandboxes can take all threads that the job may have.
	fewThreads bool
	// landlock is nil with any other isolation.
	landlock *landlock
	// provider is nil unless the sandboxes are rented.
	provider *harbor.Provider
	// cache is nil unless the job allows downloads.
	cache *downloads.Cache
	// lastID numbers the sandboxes, and the layers that are unpacked.
	lastID atomic.Uint64

	mu    sync.Mutex
	boxes map[*Box]struct{}
	// tempLocks tell other jobs that the folders of [Host.TempDir] are in use.
	tempLocks []*os.File
	// imagesByKey has the images by the keys of their sources.
	imagesByKey ctxsync.Memo[string, Image]
}

// New returns a host whose sandboxes work. With a Command, the first [Host.Open] shows that.
func New(ctx context.Context, c Config) (*Host, error) {
	return newHost(ctx, c, (*Host).startIsolation)
}

// newHost makes a host whose kind of isolation start prepares.
func newHost(ctx context.Context, c Config, start func(*Host, context.Context) error) (h *Host, err error) {
	c.Job = cmp.Or(c.Job, &Job{})
	h = &Host{Config: c, boxes: map[*Box]struct{}{}}
	if err := h.makeFolders(); err != nil {
		return nil, fmt.Errorf("make the folder of the sandboxes: %w. Name another one in sandbox.dir", errors.Join(err, h.Close()))
	}
	if err := h.openCache(); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	if err := start(h, ctx); err != nil {
		return nil, errors.Join(err, h.Close())
	}
	h.Job.sayOnce(h.Notice, "sandbox: "+h.Describe())
	h.startWatch()
	return h, nil
}

// startSupervisor prepares sandboxes of namespaces, and tries one.
func (h *Host) startSupervisor(ctx context.Context) (err error) {
	if !h.NoCgroups {
		h.cgroups = cgroup.Make(h.jobDir)
	}
	h.filter, err = seccompFilter()
	if err != nil {
		return err
	}
	h.supervisor, err = supervisor.Start(ctx, h.jobDir, h.cgroups)
	if err != nil {
		return err
	}
	if err := h.fitToPlace(); err != nil {
		return err
	}
	// Unpacked files belong to the ids that sandboxes have on the host, so each mapping of ids has its own cache.
	cache := fmt.Sprintf("images-%.4x", sha256.Sum256([]byte(h.supervisor.Owners)))
	h.images = &images.Store{
		Dir:      filepath.Join(h.Dir, cache),
		Scratch:  h.jobDir,
		MaxBytes: cmp.Or(h.Cache, defaultCache),
		IDs:      h.supervisor.IDs,
		Notice:   h.Notice,
		Remove:   h.supervisor.RemoveAll,
		Unpack: func(dir string, write func(io.Writer) error) error {
			return h.supervisor.Unpack(h.lastID.Add(1), dir, write)
		},
	}
	h.removeStaleJobs(h.supervisor.RemoveAll)
	return h.probe(ctx)
}

// makeFolders makes and locks the folder of this job.
func (h *Host) makeFolders() (err error) {
	if h.Dir == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return err
		}
		h.Dir = filepath.Join(cache, "focus", "sandboxes")
	}
	h.Dir, err = filepath.Abs(h.Dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(h.Dir, 0o700); err != nil {
		return err
	}
	// No other job may take the new folder for a stale one before it is locked.
	dirLock := flock.New(filepath.Join(h.Dir, "LOCK"))
	if err := dirLock.Lock(); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, dirLock.Unlock()) }()
	h.jobDir, err = os.MkdirTemp(h.Dir, "job")
	if err != nil {
		return err
	}
	h.lock = flock.New(filepath.Join(h.jobDir, "LOCK"))
	h.Snapshots, err = filepath.Abs(cmp.Or(h.Snapshots, filepath.Join(h.jobDir, "snapshots")))
	if err != nil {
		return err
	}
	return errors.Join(h.lock.Lock(), os.MkdirAll(h.Snapshots, 0o700))
}

// removeStaleJobs removes the folders of jobs that were killed. What it cannot remove, the next start tries again.
func (h *Host) removeStaleJobs(remove func(dir string) error) {
	removeStaleTemp()
	dirLock := flock.New(filepath.Join(h.Dir, "LOCK"))
	if dirLock.Lock() != nil {
		return
	}
	entries, _ := os.ReadDir(h.Dir)
	_ = dirLock.Unlock()
	for _, e := range entries {
		if matches, _ := filepath.Match("job[0-9]*", e.Name()); !matches {
			continue
		}
		dir := filepath.Join(h.Dir, e.Name())
		lock := flock.New(filepath.Join(dir, "LOCK"))
		// The kernel releases the lock of a job when its process ends.
		if free, _ := lock.TryLock(); free {
			// The folder goes last, because it names the cgroup and the temporary folders.
			_ = cgroup.Of(dir).Remove()
			_ = removeMarked(dir)
			_ = removeTemp(dir)
			_ = remove(dir)
			_ = lock.Unlock()
		}
	}
}

// probe tries what jobs need, so that an unfit machine fails at the start and not in a rollout.
func (h *Host) probe(ctx context.Context) error {
	box, err := h.Open(ctx, Spec{})
	if err != nil {
		return err
	}
	defer box.Close()
	// To replace a folder of a lower layer, the overlay needs extended attributes, which some file systems lack.
	if err := errors.Join(box.Remove(ctx, "/var"), box.Put(ctx, "/var/a", 0o644, []byte("a"))); err != nil {
		return fmt.Errorf("replace a folder in an overlay in %s: %w", h.Dir, err)
	}
	saved, err := box.Snapshot(ctx)
	if err != nil {
		return fmt.Errorf("make a snapshot in %s: %w", h.Snapshots, err)
	}
	// focus itself moves snapshots and layers, which belong to the users of sandboxes. Root needs DAC_OVERRIDE for that.
	folder, err := os.MkdirTemp(h.Snapshots, "probe")
	if err != nil {
		return err
	}
	moved := filepath.Join(folder, saved.Name)
	if err := os.Rename(h.snapshot(saved.Name), moved); err != nil {
		return errors.Join(err, h.Release(saved.Name), h.Release(folder))
	}
	fork, err := h.Open(ctx, Spec{From: moved})
	if err == nil {
		fork.Close()
	}
	return errors.Join(err, h.Release(folder))
}

// Forks reports whether sandboxes have snapshots. Only sandboxes with the isolation [Namespaces] do.
func (h *Host) Forks() bool { return h.isolation == Namespaces }

// OneUser reports whether sandboxes have only the user root, so that su and chown fail there.
func (h *Host) OneUser() bool { return h.Users() == 1 }

// Cgroups reports whether the kernel limits the memory of sandboxes. Otherwise the init process measures it ten times a second.
func (h *Host) Cgroups() bool { return h.cgroups.Memory != "" }

// Close ends all sandboxes and removes their files.
func (h *Host) Close() (err error) {
	// A sandbox can be opened meanwhile, so it looks again.
	for boxes := h.openBoxes(); len(boxes) > 0; boxes = h.openBoxes() {
		var closing errgroup.Group
		closing.SetLimit(16) // the end of a sandbox mostly waits for the kernel
		for _, b := range boxes {
			closing.Go(func() error {
				b.Close()
				return nil
			})
		}
		err = closing.Wait()
	}
	h.watch.Close()
	if h.provider != nil {
		err = errors.Join(err, h.provider.Close())
	}
	if h.cache != nil {
		h.cache.Close()
	}
	err = errors.Join(err, h.closeTemp())
	if h.supervisor != nil {
		err = errors.Join(err, h.supervisor.RemoveAll(h.jobDir), h.supervisor.Close())
	}
	if h.lock != nil {
		err = errors.Join(err, h.cgroups.Remove(), os.RemoveAll(h.jobDir), h.lock.Unlock())
	}
	return err
}

func (h *Host) openBoxes() []*Box {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.boxes))
}
