package termtask

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"focus/internal/sandbox"
)

// copyPaths copies paths from the model's sandbox into another one, with owners, times and links, and replaces what is
// there. The model can have replaced tar in its sandbox, so the archive is not trusted.
func copyPaths(ctx context.Context, from, to *sandbox.Box, paths []string) (err error) {
	// Check the host first: a tar that the host has ended leaves a short archive or a broken pipe, which would look
	// like the model's doing.
	defer func() { err = cmp.Or(from.CheckHost(), to.CheckHost(), err) }()
	var names []string
	for _, p := range paths {
		if err := to.Remove(ctx, p); err != nil {
			return err
		}
		names = append(names, "."+path.Clean(p))
	}
	command := func(args ...string) sandbox.Cmd {
		return sandbox.Cmd{Args: append([]string{"tar", "--numeric-owner"}, args...), Dir: "/", AsRoot: true, Time: setUpTimeout}
	}
	packer, err := from.Start(ctx, command(append([]string{"-cf", "-"}, names...)...))
	if err != nil {
		return err
	}
	// If the model has replaced tar, a child of that program could hold the pipe open for ever.
	defer time.AfterFunc(3*setUpTimeout, func() { _ = from.KillAll(ctx) }).Stop()
	unpacker, err := to.Start(ctx, command("-xpf", "-"))
	if err != nil {
		return err
	}
	in := &processPipe{process: packer}
	out := &processPipe{process: unpacker}
	if err := filterArchive(in, out, paths); err != nil {
		// An error of a sandbox comes first, because it can be an outage. A bad archive is the model's doing, and scores 0.
		return cmp.Or(in.err, out.err, fmt.Errorf("the copy of %s %w: %v", strings.Join(paths, ", "), errFailed, err))
	}
	if err := unpacker.Close(); err != nil {
		return err
	}
	r, err := unpacker.Wait()
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("the copy of %s %w: %s", strings.Join(paths, ", "), errFailed, tail(string(r.Output), quoteBytes))
	}
	return err
}

// processPipe reads from or writes to a process. It keeps the first error of the sandbox, so that the caller
// can tell it from the error of a bad archive.
type processPipe struct {
	process *sandbox.Process
	err     error
}

func (w *processPipe) Read(b []byte) (int, error) {
	n, err := w.process.Read(b)
	if err != io.EOF {
		w.err = cmp.Or(w.err, err)
	}
	return n, err
}

func (w *processPipe) Write(b []byte) (int, error) {
	n, err := w.process.Write(b)
	w.err = cmp.Or(w.err, err)
	return n, err
}

// filterArchive copies only the entries of a tar archive that are one of the paths, or lie in a folder that it has
// copied. So no entry is written through a symbolic link.
func filterArchive(in io.Reader, out io.Writer, paths []string) error {
	buffer := bufio.NewWriterSize(out, 1<<20)
	r := tar.NewReader(in)
	w := tar.NewWriter(buffer)
	seen := map[string]byte{}
	for {
		h, err := r.Next()
		if err == io.EOF {
			return errors.Join(w.Close(), buffer.Flush())
		}
		if err != nil {
			return err
		}
		name := path.Join("/", h.Name)
		requested := slices.ContainsFunc(paths, func(p string) bool { return path.Clean(p) == name })
		// After a link /app/x to /usr/bin, an entry /app/x/python would replace a program of the verifier.
		inCopiedFolder := seen[path.Dir(name)] == tar.TypeDir
		safeType := slices.Contains([]byte{tar.TypeReg, tar.TypeDir, tar.TypeSymlink, tar.TypeFifo}, h.Typeflag)
		if h.Typeflag == tar.TypeLink {
			// A hard link may only name a file that was copied, and never one of the verifier's own.
			h.Linkname = "." + path.Join("/", h.Linkname)
			safeType = seen[h.Linkname[1:]] == tar.TypeReg
		}
		// A second entry with the same name could turn a copied folder into a link.
		repeated := seen[name] != 0
		if !requested && !inCopiedFolder || !safeType || repeated {
			continue
		}
		seen[name] = h.Typeflag
		err = w.WriteHeader(&tar.Header{
			Typeflag: h.Typeflag, Name: "." + name, Linkname: h.Linkname, Size: h.Size, Mode: h.Mode, Uid: h.Uid, Gid: h.Gid, ModTime: h.ModTime, Format: tar.FormatGNU,
		})
		if err != nil {
			return err
		}
		if _, err := io.Copy(w, r); err != nil {
			return err
		}
	}
}
