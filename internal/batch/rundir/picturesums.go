package rundir

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"path/filepath"

	"focus/internal/fault/stalefile"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// These files say which pictures the tasks had from files and addresses. They have 8 bytes
// for each task, which are 0 until its first turn. So they need no memory, however many tasks there are.
const (
	// pictureSourcesName has the sums of the users' own bytes.
	pictureSourcesName = "picture_sources.bin"
	// pictureSumsName is from releases up to 0.7.0. For a rewritten picture, its sum covers the PNG that Go 1.26 wrote.
	pictureSumsName = "picture_sums.bin"
)

type pictureSum [8]byte

// SamePictures reports whether the task with a number has the pictures that it had earlier in the run in dir.
// The first call for a number keeps them.
func SamePictures(dir string, task int, messages []rollout.Message) (same bool, err error) {
	err = stalefile.Retry(func() (err error) {
		same, err = samePictures(dir, task, messages)
		return err
	})
	return same, err
}

func samePictures(dir string, task int, messages []rollout.Message) (bool, error) {
	now, hasRewritten := sumOfSources(messages)
	path := filepath.Join(dir, pictureSourcesName)
	before, err := readPictureSum(path, task)
	if err != nil || before != (pictureSum{}) {
		return before == now, err
	}
	// Today's Go writes other bytes for the same pixels, so an old sum says nothing about a rewritten picture.
	if !hasRewritten {
		before, err = readPictureSum(filepath.Join(dir, pictureSumsName), task)
		if err != nil || before != (pictureSum{}) && before != now {
			return false, err
		}
	}
	return true, writePictureSum(path, task, now)
}

func sumOfSources(messages []rollout.Message) (sum pictureSum, hasRewritten bool) {
	h := sha256.New()
	for _, m := range messages {
		for _, p := range m.Pictures {
			source, isRewritten := picture.SourceHash(p.Picture)
			h.Write([]byte(source))
			hasRewritten = hasRewritten || isRewritten
		}
	}
	return pictureSum(h.Sum(nil)), hasRewritten
}

// readPictureSum returns zeros if the file has no sum for the task.
func readPictureSum(path string, task int) (sum pictureSum, err error) {
	f, err := os.Open(path)
	if errors.Is(err, os.ErrNotExist) {
		return sum, nil
	}
	if err != nil {
		return sum, err
	}
	_, err = f.ReadAt(sum[:], int64(task)*int64(len(sum)))
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return sum, cmp.Or(err, f.Close())
}

func writePictureSum(path string, task int, sum pictureSum) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(sum[:], int64(task)*int64(len(sum)))
	return cmp.Or(err, f.Close())
}
