package rundir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"focus/dataset"
)

// claimPrefix begins the name of the folder of a [Claim].
const claimPrefix = ".writer-"

// ErrTakenOver means that this process must not write to its run any more.
var ErrTakenOver = errors.New("another focus process has taken over the run, or its folder was moved or deleted. This process has stopped: make sure that only one is started")

// Claim is the right of one process to write a run, also where the lock does not reach across hosts. The package's
// comment says how it works. It implements [dataset.FS] for the paths in the run, and is safe for concurrent use.
//
// A nil Claim is the plain file system, for a folder that no second process can have.
type Claim struct {
	// own is the private folder of this process in the run in dir. Nothing may ever make it again.
	dir, own string
}

// TakeOver claims the run in dir. After it has returned, no earlier claim changes the run.
func TakeOver(dir string) (*Claim, error) {
	c := &Claim{dir: dir, own: filepath.Join(dir, claimPrefix+rand.Text())}
	// The first round frees what a dead process has left on a full disk. The second one comes after the new folder
	// exists, so that of two processes that start together, at most one keeps its claim.
	err := c.endOthers()
	if err == nil {
		err = os.Mkdir(c.own, 0o755)
	}
	if err == nil {
		err = c.endOthers()
	}
	if err != nil {
		return nil, fmt.Errorf("claim output folder %s: %w", dir, errors.Join(err, c.Close()))
	}
	return c, nil
}

func (c *Claim) endOthers() error {
	entries, err := os.ReadDir(c.dir)
	for _, entry := range entries {
		if path := filepath.Join(c.dir, entry.Name()); strings.HasPrefix(entry.Name(), claimPrefix) && path != c.own {
			err = errors.Join(err, removeBusy(path))
		}
	}
	return err
}

// removeBusy deletes a folder in which another process may still make files.
func removeBusy(folder string) (err error) {
	for range 100 {
		err = os.RemoveAll(folder)
		if err == nil {
			break
		}
	}
	return err
}

// Close gives up the claim, and deletes its unfinished files.
func (c *Claim) Close() error { return os.RemoveAll(c.own) }

// Check returns [ErrTakenOver] if the claim has ended. Call it before each change that does not go through c.
func (c *Claim) Check() error {
	if c == nil {
		return nil
	}
	// NFS answers a stat from its cache, but asks its server at an open.
	f, err := os.Open(c.own)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("output %s: %w", c.dir, ErrTakenOver)
	}
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return nil // another error says nothing about the claim, and the next write meets it too
}

// explain names the end of the claim, if that is the cause of err. Callers ignore a missing file at a deletion, so the
// result must not look like one.
func (c *Claim) explain(err error) error {
	if err == nil {
		return nil
	}
	if ended := c.Check(); ended != nil {
		return ended
	}
	return err
}

// relative returns a path from the folder of the run.
func (c *Claim) relative(path string) string {
	if rel, err := filepath.Rel(c.dir, path); err == nil {
		return rel
	}
	return path
}

// private returns the place in the claim's folder that stands for a path of the run.
func (c *Claim) private(path string) string {
	return filepath.Join(c.own, url.PathEscape(c.relative(path)))
}

// locate returns a path for a file of the run that works only while the claim lasts.
func (c *Claim) locate(path string) string {
	switch {
	case c == nil:
		return path
	case strings.HasSuffix(path, ".tmp"):
		return c.private(path)
	}
	return c.through(path)
}

// through returns a way to a path of the run that leads through the claim's folder. [filepath.Join] would shorten it.
func (c *Claim) through(path string) string { return c.own + "/../" + c.relative(path) }

// Create implements [dataset.FS]. A temporary file stays in the claim's folder until it is renamed.
func (c *Claim) Create(path string) (dataset.File, error) {
	f, err := os.Create(c.locate(path))
	if err != nil {
		return nil, c.explain(err)
	}
	return f, nil
}

// Rename implements [dataset.FS].
func (c *Claim) Rename(from, to string) error {
	err := os.Rename(c.locate(from), to)
	if c != nil && errors.Is(err, syscall.EXDEV) {
		err = c.moveToOtherDisk(c.locate(from), to)
	}
	return c.explain(err)
}

// moveToOtherDisk is for a folder of the run that is a link or a mount, which no rename from the claim's folder reaches.
func (c *Claim) moveToOtherDisk(from, to string) error {
	beside := c.through(to + filepath.Base(c.own) + ".tmp") // no other process has this name
	if err := copyToDisk(from, beside); err != nil {
		_ = os.Remove(beside) // it may not exist
		return err
	}
	if err := os.Rename(beside, to); err != nil {
		return err
	}
	return os.Remove(from)
}

// copyToDisk copies a file, and syncs the copy.
func copyToDisk(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	out, err := os.Create(to)
	if err != nil {
		return errors.Join(err, in.Close())
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Sync(), out.Close(), in.Close())
}

// Remove implements [dataset.FS].
func (c *Claim) Remove(path string) error {
	if c == nil {
		return os.Remove(path)
	}
	// A temporary file of this process is in the claim's folder already. Any other is moved there first.
	moveErr := os.Rename(path, c.private(path))
	isOnOtherDisk := errors.Is(moveErr, syscall.EXDEV)
	if moveErr != nil && !isOnOtherDisk && !errors.Is(moveErr, fs.ErrNotExist) {
		return c.explain(moveErr)
	}
	err := os.Remove(c.private(path))
	if isOnOtherDisk && errors.Is(err, fs.ErrNotExist) {
		err = os.Remove(c.through(path))
	}
	return c.explain(err)
}

// MkdirAll implements [dataset.FS]. An empty folder damages no run.
func (c *Claim) MkdirAll(dir string) error { return os.MkdirAll(dir, 0o755) }

// SyncDir implements [dataset.FS].
func (c *Claim) SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
