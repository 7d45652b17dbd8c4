package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"

	"focus/internal/sandbox/internal/wire"
)

// Client is the supervisor as focus sees it. It is safe for concurrent use.
type Client struct {
	// IDs is the number of users that a sandbox has.
	IDs int
	// Owners names the ids of the host that they are. Only supervisors with the same can share files.
	Owners string
	// Unmapped says why sandboxes have only one user although this user has subordinate ids, or is nil.
	Unmapped error
	Scratch  Scratch

	process *exec.Cmd
	calls   *wire.Client
	// send gives the supervisor one end of a new stream, and returns the other.
	send    func(id uint64) (io.ReadWriteCloser, error)
	streams io.Closer
}

// ScratchPath returns a path by which focus reaches the file system that running sandboxes write to, or "" if
// that is the one of the job's folder.
func (c *Client) ScratchPath() string {
	if c.Scratch.Kind == InFolder {
		return ""
	}
	return fmt.Sprint("/proc/", c.process.Process.Pid, "/root", c.Scratch.Dir)
}

// Open starts a sandbox, and returns the stream to its init process. The call cannot be cancelled,
// or a sandbox could be left without an owner.
func (c *Client) Open(b Box) (io.ReadWriteCloser, error) {
	stream, err := c.send(b.ID)
	if err != nil {
		return nil, err
	}
	if _, err := c.calls.Call(context.Background(), opOpen, b, nil, nil); err != nil {
		return nil, errors.Join(err, stream.Close())
	}
	return stream, nil
}

// Unpack makes the folder dir from the tar archive that write writes. id must differ from the id of every sandbox.
func (c *Client) Unpack(id uint64, dir string, write func(io.Writer) error) error {
	stream, err := c.send(id)
	if err != nil {
		return err
	}
	written := make(chan error)
	go func() { written <- errors.Join(write(stream), stream.Close()) }()
	_, err = c.calls.Call(context.Background(), opUnpack, layer{id, dir}, nil, nil)
	return errors.Join(<-written, err)
}

// Check returns [ErrTooLarge] if a sandbox has written more than it may.
func (c *Client) Check(ctx context.Context, id uint64) error {
	_, err := c.calls.Call(ctx, opCheck, id, nil, nil)
	return err
}

// Save makes a snapshot.
func (c *Client) Save(s Save) (changes []Change, err error) {
	_, err = c.calls.Call(context.Background(), opSave, s, nil, &changes)
	return changes, err
}

// Diff returns the changes since the last snapshot, with their diffs.
func (c *Client) Diff(asked Compare) (changes []Change, err error) {
	_, err = c.calls.Call(context.Background(), opDiff, asked, nil, &changes)
	return changes, err
}

// Sums returns the hashes of the paths that have changed since the last call.
func (c *Client) Sums(id uint64) (map[string]string, error) {
	list, err := c.calls.Call(context.Background(), opSums, id, nil, nil)
	sums := map[string]string{}
	for entry := range strings.SplitSeq(string(list), "\x00") {
		if sum, path, ok := strings.Cut(entry, " "); ok {
			sums[path] = sum
		}
	}
	return sums, err
}

// Stop ends a sandbox and removes its files.
func (c *Client) Stop(id uint64) (stopped Stopped, err error) {
	_, err = c.calls.Call(context.Background(), opStop, id, nil, &stopped)
	return stopped, err
}

// RemoveAll removes a folder with files of sandboxes.
func (c *Client) RemoveAll(dir string) error {
	_, err := c.calls.Call(context.Background(), opRemoveAll, dir, nil, nil)
	return err
}

// Close ends the supervisor and all its sandboxes.
func (c *Client) Close() error {
	c.calls.Close()
	return errors.Join(c.streams.Close(), c.process.Wait())
}
