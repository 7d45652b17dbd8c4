package initproc

import (
	"errors"
	"io/fs"
	"syscall"
)

func putMany(parts []Part, data []byte) (none, []byte, error) {
	for _, p := range parts {
		if p.Size < 0 || p.Size > len(data) {
			return none{}, nil, errors.New("the files have more bytes than the call")
		}
		content := data[:p.Size]
		data = data[p.Size:]
		if putNew(p, content) {
			continue
		}
		if _, _, err := put(File{Path: p.Path, Mode: p.Mode}, content); err != nil {
			return none{}, nil, err
		}
	}
	return none{}, nil, nil
}

// putNew does what [put] does for the usual file or folder, which is not there yet, with a third of the system calls.
// It reports whether that has worked.
func putNew(p Part, content []byte) bool {
	mode := fs.FileMode(p.Mode)
	permissions := uint32(mode.Perm())
	switch mode &^ fs.ModePerm {
	case fs.ModeDir:
		return syscall.Mkdir(p.Path, permissions) == nil && syscall.Chmod(p.Path, permissions) == nil
	case 0:
		// With O_EXCL, a link or a pipe that the model has left here is an error, and is not written to.
		fd, err := syscall.Open(p.Path, syscall.O_WRONLY|syscall.O_CREAT|syscall.O_EXCL|syscall.O_CLOEXEC, permissions)
		if err != nil {
			return false
		}
		n, err := syscall.Write(fd, content)
		return errors.Join(err, syscall.Fchmod(fd, permissions), syscall.Close(fd)) == nil && n == len(content)
	}
	return false
}
