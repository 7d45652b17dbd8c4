package rundir

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"

	"focus/internal/fault/stalefile"
	"focus/rollout"
)

// pictureSumsName is the file that says which pictures the tasks had from files and addresses. It has 8 bytes
// for each task, which are 0 until its first turn. So it needs no memory, however many tasks there are.
const pictureSumsName = "picture_sums.bin"

// SamePictures reports whether the task with a number has the pictures that it had earlier in the run in dir.
// The first call for a number keeps them.
func SamePictures(dir string, task int, messages []rollout.Message) (same bool, err error) {
	err = stalefile.Retry(func() (err error) {
		same, err = samePictures(dir, task, messages)
		return err
	})
	return same, err
}

func samePictures(dir string, task int, messages []rollout.Message) (same bool, err error) {
	h := sha256.New()
	for _, m := range messages {
		for _, p := range m.Pictures {
			h.Write([]byte(p.SHA256))
		}
	}
	var before [8]byte
	now := [8]byte(h.Sum(nil))
	at := int64(task) * int64(len(now))
	f, err := os.OpenFile(filepath.Join(dir, pictureSumsName), os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return false, err
	}
	defer func() { err = cmp.Or(err, f.Close()) }()
	if _, err := f.ReadAt(before[:], at); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	if before != [8]byte{} {
		return before == now, nil
	}
	_, err = f.WriteAt(now[:], at)
	return true, err
}
