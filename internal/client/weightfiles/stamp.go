package weightfiles

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"focus/rollout"
)

// A stamp reads sampledBlocks blocks of blockSize bytes from each file, or all of a file that is no larger.
const (
	sampledBlocks = 32
	blockSize     = 64 << 10
)

// ErrChanged says that the files of a checkpoint are not those of its [Stamp].
var ErrChanged = errors.New("its files have changed or cannot be read")

// Stamp recognises the weights in a folder later. It has two hashes, with a plus between them. The first is of the
// names, sizes and times of the files with weights. The second is of evenly spread samples of their bytes, and of the
// settings beside them: it shows a write that has left the time as it was. So the cost depends on the number of files,
// and not on their size. An adapter whose base model is a folder has a third hash, which is the second of that folder.
//
// Owners, modes and inodes are left out, because they change when a volume is mounted into a new pod. Trainers keep
// stamps in their checkpoints. Those of focus 0.7.0 have only the first hash.
type Stamp string

// StampOf returns the stamp of a folder. It is empty if the folder has no weights, or if they cannot be read.
func StampOf(dir string) Stamp {
	own := stampOfFiles(dir)
	base, err := BaseOf(dir)
	if own == "" || err != nil {
		return own
	}
	if _, content, found := strings.Cut(string(stampOfFiles(base)), "+"); found {
		return own + Stamp("+"+content)
	}
	return own
}

func stampOfFiles(dir string) Stamp {
	weights, _ := fs.Glob(os.DirFS(dir), "*.safetensors") // the pattern is valid
	if len(weights) == 0 {
		return ""
	}
	times := ""
	content := sha256.New()
	for _, name := range weights {
		info, err := sample(content, dir, name)
		if err != nil {
			return ""
		}
		times = rollout.DeriveID(times, name, fmt.Sprint(info.Size(), info.ModTime().UnixNano()))
	}
	// These files say which tensors are loaded, and how they count. An adapter's alpha scales all of it.
	for _, name := range []string{"config.json", AdapterConfig, Index} {
		if _, err := sample(content, dir, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return ""
		}
	}
	return Stamp(times + "+" + hex.EncodeToString(content.Sum(nil)[:16]))
}

// Check returns [ErrChanged] unless the folder still has this stamp.
func (s Stamp) Check(dir string) error {
	now := StampOf(dir)
	// Only the hashes that both have count. A server has its own base model, which need not be on this machine.
	old, present := strings.Split(string(s), "+"), strings.Split(string(now), "+")
	n := min(len(old), len(present))
	if now == "" || !slices.Equal(old[:n], present[:n]) {
		return fmt.Errorf("checkpoint %s: %w", dir, ErrChanged)
	}
	return nil
}

// sample writes the name of a file and samples of its bytes to w.
func sample(w io.Writer, dir, name string) (fs.FileInfo, error) {
	// NFS answers a stat from its cache, but asks its server when a file is opened.
	f, err := os.Open(filepath.Join(dir, name))
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	size := info.Size()
	if _, err := fmt.Fprintln(w, name, size); err != nil {
		return nil, err
	}
	if size <= sampledBlocks*blockSize {
		_, err = io.Copy(w, f)
		return info, err
	}
	for i := range int64(sampledBlocks) {
		at := i * (size - blockSize) / (sampledBlocks - 1)
		if _, err := io.CopyN(w, io.NewSectionReader(f, at, blockSize), blockSize); err != nil {
			return nil, err
		}
	}
	return info, nil
}
