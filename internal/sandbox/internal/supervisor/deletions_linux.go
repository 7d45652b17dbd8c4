package supervisor

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	archive "github.com/moby/go-archive"
	"golang.org/x/sys/unix"
)

// A layer says with whiteouts and opaque folders what it deletes of those below. An overlay can hold neither, because
// they would be its own. So a layer that is unpacked on one has a list of them, and the supervisor makes a further
// layer from that list in its scratch folder. That one lies directly below, and hides the same files.

// deletionList is the file in a layer that has the paths of its whiteouts in the archive, each before a zero byte.
const deletionList = ".focus-deletions"

// opaque is the attribute of a folder that hides the same folder in lower layers.
const opaque = "user.overlay.opaque"

// listDeletions replaces the whiteouts of a layer, which were unpacked as plain files, by their list.
func listDeletions(layer string) error {
	var list []byte
	err := filepath.WalkDir(layer, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || !strings.HasPrefix(e.Name(), archive.WhiteoutPrefix) {
			return err
		}
		list = append(append(list, strings.TrimPrefix(path, layer+"/")...), 0)
		folder, err := os.Stat(filepath.Dir(path))
		if err != nil {
			return err
		}
		return errors.Join(os.Remove(path), os.Chtimes(filepath.Dir(path), folder.ModTime(), folder.ModTime()))
	})
	if err != nil || len(list) == 0 {
		return err
	}
	return os.WriteFile(filepath.Join(layer, deletionList), list, 0o600)
}

// withDeletions returns the layers, and below each one that has a list of deletions the layer for that list.
// The caller holds the lock.
func (srv *server) withDeletions(layers []string) (all []string, err error) {
	for _, layer := range layers {
		list, err := os.ReadFile(filepath.Join(layer, deletionList))
		if errors.Is(err, fs.ErrNotExist) {
			all = append(all, layer)
			continue
		}
		if err != nil {
			return nil, err
		}
		if srv.deletions[layer] == "" {
			dir, err := makeDeletions(srv.Scratch.Dir, string(list))
			if err != nil {
				return nil, err
			}
			srv.deletions[layer] = dir
		}
		all = append(all, srv.deletions[layer], layer)
	}
	return all, nil
}

// makeDeletions returns a new layer in parent that has only the deletions of a list.
func makeDeletions(parent, list string) (string, error) {
	dir, err := os.MkdirTemp(parent, "deletions")
	if err != nil {
		return "", err
	}
	for path := range strings.SplitSeq(strings.TrimSuffix(list, "\x00"), "\x00") {
		if err := makeDeletion(dir, path); err != nil {
			return "", &fs.PathError{Op: "make the whiteout", Path: path, Err: err}
		}
	}
	return dir, nil
}

func makeDeletion(layer, path string) error {
	name := strings.TrimPrefix(filepath.Base(path), archive.WhiteoutPrefix)
	if !filepath.IsLocal(path) || !filepath.IsLocal(name) || name == "." {
		return fs.ErrInvalid
	}
	folder := filepath.Join(layer, filepath.Dir(path))
	err := os.MkdirAll(folder, 0o755)
	switch {
	case errors.Is(err, unix.ENOTDIR):
		return nil // a folder above it is deleted
	case err != nil:
		return err
	case filepath.Base(path) == archive.WhiteoutOpaqueDir:
		return unix.Setxattr(folder, opaque, []byte("y"), 0)
	}
	return makeWhiteout(filepath.Join(folder, name))
}

func makeWhiteout(path string) error {
	return errors.Join(os.RemoveAll(path), unix.Mknod(path, unix.S_IFCHR, 0))
}
