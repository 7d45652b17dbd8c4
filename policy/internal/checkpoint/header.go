package checkpoint

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// maxHeader is the largest header that the safetensors format allows, in bytes.
const maxHeader = 100_000_000

var errUnfinished = errors.New("the file is cut off or is no safetensors file; wait until the trainer has written it")

// tensor is an entry of a safetensors header.
type tensor struct {
	DType   string   `json:"dtype"`
	Shape   []int64  `json:"shape"`
	Offsets [2]int64 `json:"data_offsets"`
	// name is the tensor's name as the safetensors file spells it.
	name string
	// The tensor's values begin at the byte offset start of file.
	file  string
	start int64
}

func (t tensor) size() int64 { return t.Offsets[1] - t.Offsets[0] }

// readHeader adds the tensors in the header of a safetensors file to the checkpoint. It returns an error if the file is
// too short for their values.
func (c *Checkpoint) readHeader(name string) (err error) {
	f, err := os.Open(filepath.Join(c.Folder, name))
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New("the file is missing; save the weights as safetensors, and wait until all files are written")
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	var n int64
	var header map[string]json.RawMessage
	if binary.Read(f, binary.LittleEndian, &n) != nil || n > maxHeader || json.NewDecoder(io.LimitReader(f, n)).Decode(&header) != nil {
		return errUnfinished
	}
	delete(header, "__metadata__")
	if len(header) == 0 {
		return errors.New("the file has no tensors")
	}
	for key, entry := range header {
		t := tensor{name: key, file: f.Name()}
		if json.Unmarshal(entry, &t) != nil || t.Offsets[0] < 0 || t.Offsets[1] < t.Offsets[0] || t.Offsets[1] > info.Size()-8-n {
			return fmt.Errorf("tensor %s: %w", key, errUnfinished)
		}
		t.start = 8 + n + t.Offsets[0]
		plain := plainName(key)
		if other, ok := c.tensors[plain]; ok && other.name != key {
			return fmt.Errorf("the tensors %s and %s are the same weights under two names; save only one", min(key, other.name), max(key, other.name))
		}
		c.tensors[plain] = t
	}
	c.Bytes += info.Size()
	return nil
}
