package sandbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"focus/internal/fault/blame"
	"focus/internal/sandbox/internal/initproc"
	"focus/internal/sandbox/internal/supervisor"
)

// maxTransfer is the most bytes of one call, so that the init process stays small.
const maxTransfer = 1 << 20

// Put replaces what is at an absolute path by a file, a folder, or a link whose target is the content.
// It keeps a folder that is to be one, and makes the folders above.
func (b *Box) Put(ctx context.Context, name string, mode fs.FileMode, content []byte) error {
	f := initproc.File{Path: path.Clean(name), Mode: uint32(mode)}
	for {
		n := min(len(content), maxTransfer)
		if _, err := b.call(ctx, initproc.OpPut, f, content[:n], nil); err != nil {
			return err
		}
		content = content[n:]
		if len(content) == 0 {
			return nil
		}
		f.Append = true
	}
}

// Get reads a plain file of at most limit bytes.
func (b *Box) Get(ctx context.Context, name string, limit int64) (content []byte, err error) {
	if b.rented != nil {
		return b.call(ctx, initproc.OpGet, initproc.File{Path: name, Max: limit, Whole: true}, nil, nil) // in one round trip
	}
	if err := b.checkBackground(); err != nil {
		return nil, err
	}
	for {
		left := limit - int64(len(content))
		f := initproc.File{Path: name, Offset: int64(len(content)), Max: min(left, maxTransfer), Whole: left <= maxTransfer}
		part, err := b.call(ctx, initproc.OpGet, f, nil, nil)
		content = append(content, part...)
		if err != nil || f.Whole || len(part) < maxTransfer {
			return content, err
		}
	}
}

// Remove removes a path with all below it. It need not exist.
func (b *Box) Remove(ctx context.Context, name string) error {
	_, err := b.call(ctx, initproc.OpRemove, name, nil, nil)
	return err
}

// Change is a file that was written or deleted.
type Change = supervisor.Change

// Snapshot is the files of a sandbox at one moment.
type Snapshot struct {
	// Name is for [Spec].From and [Host.Release]. It is empty if processes lived: a fork would lack them.
	Name string
	// Changes are the changes to files since the last snapshot of this sandbox, or since its start, in the order of
	// their paths.
	Changes []Change
}

// Snapshot saves the files. No command may start meanwhile.
func (b *Box) Snapshot(ctx context.Context) (Snapshot, error) { return b.snapshot(ctx, nil) }

// SnapshotWithDiffs is [Box.Snapshot], and its changes have diffs of at most limit bytes in all.
func (b *Box) SnapshotWithDiffs(ctx context.Context, limit int) (Snapshot, error) {
	return b.snapshot(ctx, &supervisor.Diffs{Bytes: limit, Skip: []string{"/.focus", sudoersFile}})
}

// Diff returns the changes since the last snapshot, outside the folder skip, with diffs of at most limit bytes in all.
// It changes nothing, and its error never ends the sandbox. It returns nil for a sandbox without snapshots.
func (b *Box) Diff(limit int, skip string) ([]Change, error) {
	if !b.host.Forks() {
		return nil, nil
	}
	return b.host.supervisor.Diff(supervisor.Compare{ID: b.id, Diffs: supervisor.Diffs{Bytes: limit, Skip: []string{"/.focus", sudoersFile, skip}}})
}

func (b *Box) snapshot(ctx context.Context, diffs *supervisor.Diffs) (s Snapshot, err error) {
	if !b.host.Forks() {
		return s, errors.New("a sandbox of sandbox.command has no snapshots")
	}
	busy, err := b.Busy(ctx)
	if err != nil {
		return s, err
	}
	name := rand.Text()
	changes, err := b.host.supervisor.Save(supervisor.Save{ID: b.id, Dir: filepath.Join(b.host.Snapshots, name), InUse: busy, Diffs: diffs})
	if err != nil {
		return s, b.blameSupervisorError(err)
	}
	// /.focus has the state of the shell and /dev/shm, which are not the files of the task.
	s.Changes = slices.DeleteFunc(changes, func(c Change) bool { return strings.HasPrefix(c.Path, "/.focus/") || c.Path == sudoersFile })
	if busy {
		// A fork would lack the processes, such as a server that the model has started, and so would get
		// other results than this sandbox. The caller gets only the changes.
		return s, b.host.Release(name)
	}
	s.Name = name
	return s, nil
}

// Sums returns a hash for each path that has changed since the last call, or that differs from the image at the
// first. It is empty if the path no longer differs. Two sandboxes of one image with the same hashes have the same
// files, except for times, inode numbers and sockets. After [ErrTooMany], later results are not complete.
func (b *Box) Sums() (map[string]string, error) {
	if !b.host.Forks() {
		return nil, errors.New("the files of a sandbox of sandbox.command cannot be compared")
	}
	sums, err := b.host.supervisor.Sums(b.id)
	// /.focus is focus's own folder, except for /.focus/shm, which programs write as /dev/shm.
	maps.DeleteFunc(sums, func(path, _ string) bool {
		return strings.HasPrefix(path+"/", "/.focus/") && !strings.HasPrefix(path, "/.focus/shm/")
	})
	return sums, b.blameSupervisorError(err)
}

// Release deletes a snapshot. Other snapshots, and sandboxes that were opened from it, do not need it.
func (h *Host) Release(name string) error {
	if name == "" {
		return nil
	}
	return h.supervisor.RemoveAll(h.snapshot(name))
}

// checkResources returns [ErrEnded] if the sandbox has written too much.
func (b *Box) checkResources(ctx context.Context) error {
	if b.host.isolation == Landlock {
		return b.checkFolder()
	}
	if b.host.isolation != Namespaces {
		return nil
	}
	return b.blameSupervisorError(b.host.supervisor.Check(ctx, b.id))
}

// blameSupervisorError decides who has caused an error of the supervisor.
func (b *Box) blameSupervisorError(err error) error {
	switch {
	case errors.Is(err, supervisor.ErrTooLarge):
		// Only the sandbox's own files count against its limit, as after `yes > file`. So the model is to blame.
		return b.end(fmt.Errorf("%w: %v", ErrEnded, err))
	case errors.Is(err, supervisor.ErrClosed):
		// The box has ended before, and end returns the reason of that time.
		return b.end(nil)
	case errors.Is(err, supervisor.ErrDiskLost):
		return b.end(blame.Shortage(err))
	case err == nil:
		return nil
	}
	// All else, such as a full disk of the host, is the infrastructure's.
	return cmp.Or(b.endIfShort(b.tracker.ExplainOwn(err)), err)
}

// watchDisk measures the files while processes live, and spends at most a tenth of the time on that.
func (b *Box) watchDisk() {
	const minInterval = 250 * time.Millisecond
	var nextCheck <-chan time.Time
	for {
		select {
		case <-b.ended:
			return
		case <-b.commandStarted:
			if nextCheck == nil {
				nextCheck = time.After(minInterval)
			}
		case <-nextCheck:
			live, _ := b.Live(context.Background()) // an error has ended the box
			began := time.Now()
			nextCheck = nil
			// Under Landlock, a fork bomb can fill the host before the init process ends it. The model is to blame for that.
			isBomb := len(live) > b.spec.Processes
			if b.checkResources(context.Background()) == nil && (isBomb || b.endIfShort(b.tracker.Lasting()) == nil) && len(live) > 0 {
				nextCheck = time.After(max(minInterval, 10*time.Since(began)))
			}
		}
	}
}
