package cluster

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"focus/cmd/internal/cluster/queue"
	"focus/cmd/internal/job"
	"focus/internal/client/hub"
	"focus/internal/client/weightfiles"
)

// partBytes is how much of a file one call carries.
const partBytes = 480 << 10

type sum = [sha256.Size]byte

// file is a file of the owner, with its path below a folder.
type file struct {
	Path   string
	Size   int64
	Mode   fs.FileMode
	SHA256 sum
}

type filePart struct {
	SHA256 sum
	At     int64
}

// fileStore is a folder with copies of files by their hash. So a worker that joins late gets what the job
// began with, whatever the user has edited since.
type fileStore string

func (s fileStore) path(of sum) string { return filepath.Join(string(s), fmt.Sprintf("%x", of)) }

// put copies files of a folder.
func (s fileStore) put(dir string, paths []string) (all []file, err error) {
	for _, path := range paths {
		f := file{Path: strings.TrimPrefix(path, "/")}
		if err := s.copy(filepath.Join(dir, path), &f); err != nil {
			return nil, fmt.Errorf("copy a file for the workers: %w", err)
		}
		all = append(all, f)
	}
	return all, nil
}

// copy does not use renameio, because the name is known only at the end, and a copy of weights needs no sync.
func (s fileStore) copy(path string, f *file) error {
	info, err := os.Stat(path)
	if err := errors.Join(err, os.MkdirAll(string(s), 0o700)); err != nil {
		return err
	}
	to, err := os.CreateTemp(string(s), "")
	if err != nil {
		return err
	}
	f.Mode = info.Mode().Perm()
	f.SHA256, f.Size, err = hashFile(path, to)
	if err := errors.Join(err, to.Close()); err != nil {
		return err
	}
	return os.Rename(to.Name(), s.path(f.SHA256))
}

// hashFile returns the hash and the size of a file, and writes its content.
func hashFile(path string, content io.Writer) (sum, int64, error) {
	f, err := os.Open(path)
	if err != nil {
		return sum{}, 0, err
	}
	h := sha256.New()
	n, err := io.Copy(io.MultiWriter(h, content), f)
	return sum(h.Sum(nil)), n, errors.Join(err, f.Close())
}

// putModel copies the files of a model's folder that a policy reads. The weights of an adapter include its base model.
func (s fileStore) putModel(m job.Model) ([]file, error) {
	if m.Folder == "" {
		return nil, nil
	}
	patterns := []string{"tokenizer*.json", "chat_template.*", "additional_chat_templates/*.jinja", "config.json", "generation_config.json"}
	if !m.Weights {
		return s.putMatching(m.Folder, patterns)
	}
	patterns = append(patterns, "*.safetensors", "*.safetensors.index.json")
	folders, err := hub.Folders(m.Folder)
	if err != nil {
		return nil, err
	}
	if folders.Base == "" {
		return s.putMatching(m.Folder, patterns)
	}
	base, errBase := s.putMatching(folders.Base, patterns)
	for i := range base {
		base[i].Path = weightfiles.BaseCopy + "/" + base[i].Path
	}
	own, err := s.putMatching(m.Folder, append(patterns, weightfiles.AdapterConfig))
	return append(own, base...), errors.Join(errBase, err)
}

func (s fileStore) putMatching(dir string, patterns []string) ([]file, error) {
	var paths []string
	for _, pattern := range patterns {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // the patterns are valid
		paths = append(paths, found...)
	}
	return s.put(dir, paths)
}

func (o *Owner) sendFile(ctx context.Context, p filePart) (queue.Parcel, error) {
	f, err := os.Open(o.store.path(p.SHA256))
	if err != nil {
		return queue.Parcel{}, err
	}
	part, err := io.ReadAll(io.NewSectionReader(f, p.At, partBytes))
	if err := errors.Join(err, f.Close()); err != nil {
		return queue.Parcel{}, err
	}
	return o.queue.Pack(ctx, part)
}

// fetch gets the files that a folder does not have yet. No path leads out of it.
func fetch(dir string, files []file, get func(filePart) ([]byte, error)) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, root.Close()) }()
	for _, f := range files {
		if has, _, err := hashFile(filepath.Join(dir, f.Path), io.Discard); err == nil && has == f.SHA256 {
			continue
		}
		if err := f.fetch(root, get); err != nil {
			return fmt.Errorf("get %s from the coordinator: %w", f.Path, err)
		}
	}
	return nil
}

func (f file) fetch(root *os.Root, get func(filePart) ([]byte, error)) error {
	if err := root.MkdirAll(filepath.Dir(f.Path), 0o700); err != nil {
		return err
	}
	if err := f.write(root, os.O_CREATE|os.O_TRUNC, nil); err != nil {
		return err
	}
	h := sha256.New()
	for at := int64(0); at < f.Size; at += partBytes {
		part, err := get(filePart{f.SHA256, at})
		if err != nil {
			return err
		}
		h.Write(part)
		if err := f.write(root, os.O_APPEND, part); err != nil {
			return err
		}
	}
	if sum(h.Sum(nil)) != f.SHA256 {
		return errors.New("it does not have the SHA-256 that the coordinator states")
	}
	return nil
}

// write has the file open only while no process starts. One of another job would inherit it until its exec, and Linux
// would refuse to run the file with "text file busy".
func (f file) write(root *os.Root, flags int, part []byte) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	to, err := root.OpenFile(f.Path, os.O_WRONLY|flags, f.Mode&0o755|0o600) // a sandbox reads it as another user
	if err != nil {
		return err
	}
	_, err = to.Write(part)
	return errors.Join(err, to.Close())
}
