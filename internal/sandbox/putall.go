package sandbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"sync"

	"focus/internal/sandbox/internal/initproc"
)

// maxParts is the most files of one call.
const maxParts = 500

var transferBuffers = sync.Pool{New: func() any { return new([maxTransfer]byte) }}

// PutAll copies a file system into a folder of the sandbox. Links stay links.
func (b *Box) PutAll(ctx context.Context, dir string, files fs.FS) error {
	buffer := transferBuffers.Get().(*[maxTransfer]byte)
	defer transferBuffers.Put(buffer)
	u := upload{box: b, files: files, data: buffer[:0]}
	u.singly = b.host.Isolation() != Namespaces && b.host.Isolation() != Container
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		return u.add(ctx, path.Join(dir, name), name, info)
	})
	if err != nil {
		return err
	}
	return u.flush(ctx)
}

// upload sends many small files in one call, because a call costs more than such a file. It holds one call's data
// and no more, since all rollouts of a group may copy the same large file at the same time.
type upload struct {
	box   *Box
	files fs.FS
	// parts and data have not been sent yet.
	parts []initproc.Part
	data  []byte
	// singly says that each file gets a call of its own.
	singly bool
}

func (u *upload) add(ctx context.Context, to, name string, info fs.FileInfo) error {
	part := initproc.Part{Path: to, Mode: uint32(info.Mode() | 0o200)}
	switch mode := info.Mode(); {
	case mode.IsDir():
		return u.queue(ctx, part, nil)
	case mode&fs.ModeSymlink != 0:
		target, err := fs.ReadLink(u.files, name)
		if err != nil {
			return err
		}
		// Links are few.
		return errors.Join(u.flush(ctx), u.box.Put(ctx, to, fs.FileMode(part.Mode), []byte(target)))
	case !mode.IsRegular():
		return nil
	}
	content, err := u.files.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // it was only read
	part.Size = int(info.Size())
	if part.Size > maxTransfer {
		return u.putLarge(ctx, part, content)
	}
	return u.queue(ctx, part, content)
}

func (u *upload) queue(ctx context.Context, part initproc.Part, content io.Reader) error {
	if len(u.parts) == maxParts || len(u.data)+part.Size > maxTransfer {
		if err := u.flush(ctx); err != nil {
			return err
		}
	}
	from := len(u.data)
	u.data = u.data[:from+part.Size]
	if _, err := io.ReadFull(content, u.data[from:]); err != nil {
		return fmt.Errorf("read the file for %s: %w", part.Path, err)
	}
	u.parts = append(u.parts, part)
	return nil
}

func (u *upload) flush(ctx context.Context) error {
	parts, data := u.parts, u.data
	u.parts = u.parts[:0]
	u.data = u.data[:0]
	if len(parts) > 1 && !u.singly {
		_, err := u.box.call(ctx, initproc.OpPutMany, parts, data, nil)
		if !errors.Is(err, ErrRefused) {
			return err
		}
		// The other end does not know the call, or a file has failed. Its own call finds out who has caused that.
		u.singly = true
	}
	for _, p := range parts {
		if err := u.box.Put(ctx, p.Path, fs.FileMode(p.Mode), data[:p.Size]); err != nil {
			return err
		}
		data = data[p.Size:]
	}
	return nil
}

func (u *upload) putLarge(ctx context.Context, part initproc.Part, content io.Reader) error {
	if err := u.flush(ctx); err != nil {
		return err
	}
	f := initproc.File{Path: part.Path, Mode: part.Mode}
	for left := part.Size; left > 0; left -= maxTransfer {
		piece := u.data[:min(left, maxTransfer)]
		if _, err := io.ReadFull(content, piece); err != nil {
			return fmt.Errorf("read the file for %s: %w", part.Path, err)
		}
		if _, err := u.box.call(ctx, initproc.OpPut, f, piece, nil); err != nil {
			return err
		}
		f.Append = true
	}
	return nil
}
