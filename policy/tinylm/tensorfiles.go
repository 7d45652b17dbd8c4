package tinylm

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"focus/internal/client/weightfiles"
)

// tensorFiles are the open files of a checkpoint's weights.
type tensorFiles struct {
	names    []string
	open     []fs.File
	contents []io.Reader
	tensors  map[string]tensor
}

// openTensorFiles opens safetensors files and reads their headers. The caller must call close.
func openTensorFiles(dir fs.FS, names ...string) (*tensorFiles, error) {
	t := &tensorFiles{names: names, tensors: map[string]tensor{}}
	for _, name := range names {
		if err := t.add(dir, name); err != nil {
			return nil, errors.Join(fmt.Errorf("read %s: %w", name, err), t.close())
		}
	}
	return t, nil
}

func (t *tensorFiles) add(dir fs.FS, name string) error {
	file, err := dir.Open(name)
	if err != nil {
		return err
	}
	t.open = append(t.open, file)
	content, err := randomAccess(file)
	if err != nil {
		return err
	}
	t.contents = append(t.contents, io.NewSectionReader(content, 0, content.Size()))
	tensors, err := readHeader(content)
	if err != nil {
		return err
	}
	for name, tensor := range tensors {
		if _, twice := t.tensors[name]; twice {
			return fmt.Errorf("%w: tensor %s is in another file too", ErrSafetensors, name)
		}
		t.tensors[name] = tensor
	}
	return nil
}

// randomAccess returns a reader that can read a file at any offset. It reads the whole file into memory only if there
// is no other way, as in a zip archive.
func randomAccess(file fs.File) (*io.SectionReader, error) {
	at, ok := file.(io.ReaderAt)
	if !ok {
		all, err := io.ReadAll(file)
		return io.NewSectionReader(bytes.NewReader(all), 0, int64(len(all))), err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	return io.NewSectionReader(at, 0, info.Size()), nil
}

func (t *tensorFiles) close() (err error) {
	for _, file := range t.open {
		err = errors.Join(err, file.Close())
	}
	return err
}

// name returns the file that lists the checkpoint's tensors: the index, or the only safetensors file.
func (t *tensorFiles) name() string {
	if len(t.names) > 1 {
		return weightfiles.Index
	}
	return t.names[0]
}
