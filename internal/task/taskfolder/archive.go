package taskfolder

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

// ArchiveColumn is the column in which a packed row has its folder. The sets of OpenThoughts-Agent have such rows.
const ArchiveColumn = "task_binary"

// maxEntries bounds an archive, whose empty entries take next to no space while it is compressed.
const maxEntries = 100_000

// maxArchiveBytes bounds an archive after decompression: its files, and 2 KiB for the headers of each entry.
const maxArchiveBytes = maxBytes + maxEntries*2<<10

// ArchiveRow is [Row] for a folder in a tar archive, which may be compressed with gzip. It writes nothing to a disk.
func ArchiveRow(id string, archive io.Reader) ([]byte, error) {
	entries, err := unpack(archive)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", ArchiveColumn, err)
	}
	top := topFolder(entries)
	var files []file
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		f := entries[name]
		if err := checkParents(entries, name); err != nil {
			return nil, fmt.Errorf("%s: %w", ArchiveColumn, err)
		}
		var below bool
		f.path, below = strings.CutPrefix(name, top)
		if below {
			files = append(files, f)
		}
	}
	return appendRow(nil, id, files)
}

// unpack returns the entries by path. As with tar, a later entry replaces an earlier one.
func unpack(archive io.Reader) (map[string]file, error) {
	plain, err := decompressed(archive)
	if err != nil {
		return nil, err
	}
	plain = io.LimitReader(plain, maxArchiveBytes)
	u := unpacker{reader: tar.NewReader(plain), entries: map[string]file{}}
	for range maxEntries + 1 {
		header, err := u.reader.Next()
		if errors.Is(err, io.EOF) {
			// The checksum of gzip comes after the end of the archive.
			_, err = io.Copy(io.Discard, plain)
			return u.entries, err
		}
		if err != nil {
			return nil, fmt.Errorf("it is no whole tar or tar.gz archive: %w", err)
		}
		if err := u.add(header); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("it has more than %d entries, and such data belongs in an image", maxEntries)
}

func decompressed(archive io.Reader) (io.Reader, error) {
	in := bufio.NewReader(archive)
	if magic, _ := in.Peek(2); string(magic) != "\x1f\x8b" { // the reader of tar reports an archive that is too short
		return in, nil
	}
	return gzip.NewReader(in)
}

type unpacker struct {
	reader  *tar.Reader
	entries map[string]file
	total   int64
}

func (u *unpacker) add(header *tar.Header) error {
	name := path.Clean(header.Name)
	if name == "." || header.Typeflag == tar.TypeXGlobalHeader {
		return nil
	}
	const maxPathBytes = 4096 // as in Linux
	if !fs.ValidPath(name) || len(name) > maxPathBytes {
		return fmt.Errorf("%.80q is no path below the folder, in at most %d bytes of UTF-8", header.Name, maxPathBytes)
	}
	f := file{mode: fs.FileMode(header.Mode).Perm()}
	switch header.Typeflag {
	case tar.TypeDir:
		f.folder = true
	case tar.TypeSymlink:
		f.link = header.Linkname
	case tar.TypeLink:
		var known bool
		f, known = u.entries[path.Clean(header.Linkname)]
		if !known {
			return fmt.Errorf("%s is a hard link to %s, which is not in the archive", name, header.Linkname)
		}
		// The row has a copy for each name.
		if err := u.count(name, f.size); err != nil {
			return err
		}
	case tar.TypeReg, tar.TypeGNUSparse:
		if err := u.count(name, header.Size); err != nil {
			return err
		}
		content := make([]byte, header.Size)
		if _, err := io.ReadFull(u.reader, content); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		f.size = header.Size
		f.open = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }
	default:
		return errNoPlainFile(name)
	}
	u.entries[name] = f
	return nil
}

func (u *unpacker) count(name string, size int64) error {
	if size > maxBytes-u.total {
		return errTooLarge(name)
	}
	u.total += size
	return nil
}

// checkParents refuses an entry below a link or a file. Whoever wrote it to a disk could be led out of the folder.
func checkParents(entries map[string]file, name string) error {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if parent, ok := entries[dir]; ok && !parent.folder {
			return fmt.Errorf("%s lies below %s, which is no folder", name, dir)
		}
	}
	return nil
}

// topFolder returns the folder that has all entries, with a slash after it, or "" if there is none.
func topFolder(entries map[string]file) (top string) {
	for name, f := range entries {
		first, _, isBelow := strings.Cut(name, "/")
		if !isBelow && !f.folder || top != "" && top != first+"/" {
			return ""
		}
		top = first + "/"
	}
	return top
}
