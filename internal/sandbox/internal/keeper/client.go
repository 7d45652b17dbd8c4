package keeper

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"strings"

	"focus/internal/sandbox/internal/wire"
)

// Keeper is the process as focus sees it. It is safe for concurrent use.
type Keeper struct {
	// IDs is the number of users that a sandbox has.
	IDs int
	// Owners names the ids of the host that they are. Only keepers with the same can share files.
	Owners  string
	process *exec.Cmd
	client  *wire.Client
	// send gives the keeper one end of a new stream, and returns the other.
	send    func(id uint64) (io.ReadWriteCloser, error)
	streams io.Closer
}

// Open starts a sandbox, and returns the stream to its process 1. A call cannot be cancelled, or a sandbox could be left without an owner.
func (k *Keeper) Open(b Box) (io.ReadWriteCloser, error) {
	stream, err := k.send(b.ID)
	if err != nil {
		return nil, err
	}
	if _, err := k.client.Call(context.Background(), opOpen, b, nil, nil); err != nil {
		return nil, errors.Join(err, stream.Close())
	}
	return stream, nil
}

// Unpack makes the folder dir from the tar archive that write writes. id must be that of no sandbox.
func (k *Keeper) Unpack(id uint64, dir string, write func(io.Writer) error) error {
	stream, err := k.send(id)
	if err != nil {
		return err
	}
	written := make(chan error)
	go func() { written <- errors.Join(write(stream), stream.Close()) }()
	_, err = k.client.Call(context.Background(), opUnpack, layer{id, dir}, nil, nil)
	return errors.Join(<-written, err)
}

// Check returns [ErrTooLarge] if a sandbox has written more than it may.
func (k *Keeper) Check(ctx context.Context, id uint64) error {
	_, err := k.client.Call(ctx, opCheck, id, nil, nil)
	return err
}

// Save makes a snapshot.
func (k *Keeper) Save(s Save) (changes []Change, err error) {
	_, err = k.client.Call(context.Background(), opSave, s, nil, &changes)
	return changes, err
}

// Sums returns the hashes of the paths that have changed since the last call.
func (k *Keeper) Sums(id uint64) (map[string]string, error) {
	list, err := k.client.Call(context.Background(), opSums, id, nil, nil)
	sums := map[string]string{}
	for entry := range strings.SplitSeq(string(list), "\x00") {
		if sum, path, ok := strings.Cut(entry, " "); ok {
			sums[path] = sum
		}
	}
	return sums, err
}

// Stop ends a sandbox and removes its files.
func (k *Keeper) Stop(id uint64) (stopped Stopped, err error) {
	_, err = k.client.Call(context.Background(), opStop, id, nil, &stopped)
	return stopped, err
}

// Sweep removes a folder with files of sandboxes.
func (k *Keeper) Sweep(dir string) error {
	_, err := k.client.Call(context.Background(), opSweep, dir, nil, nil)
	return err
}

// Close ends the keeper and all its sandboxes.
func (k *Keeper) Close() error {
	k.client.Close()
	return errors.Join(k.streams.Close(), k.process.Wait())
}
