package taskfile

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"focus/dataset/taskfile/internal/picturesource"
	"focus/dataset/taskfile/internal/rowfile"
	"focus/internal/turn/picture"
	"focus/rollout"
)

// RowsWithPictures returns the positions of some tasks with pictures: all such tasks among the [Set.FirstRows], and the
// first one with a data URL or bytes. A later row can have a path to a picture even if the result is nil. Do not change
// the result.
func (s *Set) RowsWithPictures() []int { return s.withPictures }

// HasOutsidePictures reports whether a task so far had a picture from a file or an address. [Set.Fingerprint] does
// not cover the bytes of these.
func (s *Set) HasOutsidePictures() bool { return s.outsidePictures.Load() }

// picturesOfTask walks the pictures of a task, so that they can be changed.
func picturesOfTask(t rollout.Task) iter.Seq[*rollout.Picture] {
	messages := t.Messages
	if t.Solved != nil {
		messages = slices.Concat(messages, t.Solved.Messages)
	}
	return picturesOfMessages(messages)
}

func picturesOfMessages(messages []rollout.Message) iter.Seq[*rollout.Picture] {
	return func(yield func(*rollout.Picture) bool) {
		for _, m := range messages {
			for i := range m.Pictures {
				if !yield(&m.Pictures[i].Picture) {
					return
				}
			}
		}
	}
}

// loadPictures reads and decodes the pictures of a task. That takes far longer than the rest of its row, so it runs
// outside the set's lock.
func (s *Set) loadPictures(t rollout.Task) error {
	failed := s.download(t)
	for p := range picturesOfTask(t) {
		from := p.File.(*rowPicture)
		if !from.Embedded() {
			s.outsidePictures.Store(true)
		}
		err := failed[from]
		if errors.Is(err, picturesource.ErrUnavailable) {
			return fmt.Errorf("%s: %s: %w", t.Origin, from.column, err)
		}
		if err == nil {
			*p, err = from.decode()
		}
		if err != nil {
			return badPicture(t.Origin, from, err)
		}
	}
	return nil
}

// downloadsAtOnce is how many pictures of one task are fetched together.
const downloadsAtOnce = 4

// download fetches the images that a task gives as URLs, and returns the error of each.
func (s *Set) download(t rollout.Task) map[*rowPicture]error {
	if !s.config.DownloadPictures {
		return nil
	}
	var sources []*rowPicture
	for p := range picturesOfTask(t) {
		// The prompt and the solved conversation can share a picture.
		if from := p.File.(*rowPicture); !slices.Contains(sources, from) {
			sources = append(sources, from)
		}
	}
	errs := make([]error, len(sources))
	var failed atomic.Bool
	var group errgroup.Group
	group.SetLimit(downloadsAtOnce)
	for i, from := range sources {
		// Start no more downloads after a failure. The running ones go on, so the first error in the row's order does
		// not depend on which ends first.
		if failed.Load() {
			break
		}
		group.Go(func() error {
			errs[i] = from.Download(s.open, s.client)
			failed.CompareAndSwap(false, errs[i] != nil)
			return nil
		})
	}
	_ = group.Wait() // the errors are in errs
	bySource := map[*rowPicture]error{}
	for i, from := range sources {
		bySource[from] = errs[i]
	}
	return bySource
}

func (p *rowPicture) decode() (rollout.Picture, error) {
	data, err := p.Bytes()
	if err != nil {
		return rollout.Picture{}, err
	}
	return picture.New(data)
}

// badPicture adds the row and the column to an error about an image. The text of such an error ends with what to do,
// after a colon.
func badPicture(origin string, p *rowPicture, err error) error {
	reason, fix, found := strings.Cut(err.Error(), ": ")
	if !found {
		fix = "correct the row"
	}
	return &RowError{origin, p.column + ": " + reason, fix}
}

// identityOfFiles returns the hashes of the pictures that a task has from files. Its row has only their names.
func identityOfFiles(messages []rollout.Message) (hashes string) {
	for p := range picturesOfMessages(messages) {
		if from := p.File.(*rowPicture); from.Kind == picturesource.File {
			hashes += from.Identity()
		}
	}
	return hashes
}

// longestPictureAsTruth is the longest image in base64 that stays in a ground truth. A model can still write so much,
// so a reward may compare it as a text.
const longestPictureAsTruth = 4096

// leaveOutBytes replaces the images in a task's Meta and Truth with their hashes, because every training sequence of a
// run stores these fields. Row and Original keep the bytes.
func (r *row) leaveOutBytes(t *rollout.Task) {
	// The files of a code or terminal task stay in its Meta, because the digests of existing runs cover them.
	onlyFiles := (r.config.Code || r.config.Terminal) && r.marked == nil && r.kind != rowfile.Columnar
	if onlyFiles || !slices.ContainsFunc(r.found, (*rowPicture).Embedded) {
		return
	}
	t.Meta, t.Original.Meta = withHashes(t.Meta), t.OriginalMeta()
	if len(t.Truth) > longestPictureAsTruth {
		t.Truth, t.Original.Truth = withHashes(t.Truth), t.OriginalTruth()
	}
}

// firstPictures is how many pixels and bytes of pictures the rows that are checked before a job starts may have
// together. That is about 16 screenshots, or a third of a second to decode them.
const firstPictures = 16 << 20

// pictureCost returns the pixels that a task must decode, and the bytes of pictures that it holds.
func (r *row) pictureCost(t rollout.Task) (cost int) {
	for _, p := range r.found {
		cost += len(p.Text)
	}
	for p := range picturesOfTask(t) {
		data, _ := p.File.Bytes() // ignore the error, which Set.Task reports later
		cost += len(data) + cmp.Or(picturesource.Pixels(data), firstPictures/16)
	}
	return cost
}
