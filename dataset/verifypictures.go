package dataset

import (
	"encoding/hex"
	"errors"
	"io/fs"

	"focus/dataset/internal/hashsort"
	"focus/internal/turn/picture"
)

// notePictures remembers the pictures that the rows of a tree name.
func (v *verifier) notePictures(t treeRows) {
	for _, p := range (Rows{Samples: t.samples, Nodes: t.nodes}).Pictures() {
		// Skip an invalid hash, which the checks of the row report.
		if picture.ValidHash(p.SHA256) {
			sum, _ := hex.DecodeString(p.SHA256)
			v.pictures.Add(hashsort.Hash(sum))
		}
	}
}

// checkPictureFiles reads each picture that a row names, once. The folder can have other pictures, which belong to the
// log of replies or to rollouts that were tried again.
func (v *verifier) checkPictureFiles() error {
	store := picture.NewStore(v.run.Dir)
	last := ""
	hasLostShards := false
	return v.pictures.Ascending(func(sum hashsort.Hash) {
		name := hex.EncodeToString(sum[:])
		if name == last {
			return
		}
		last = name
		data, err := store.Read(name)
		if errors.Is(err, fs.ErrNotExist) && (hasLostShards || v.run.hasLostShards()) {
			// The job is running, and has deleted old rows with their pictures during this check.
			hasLostShards = true
			v.unread = true
			return
		}
		v.report.Pictures++
		v.report.PictureBytes += int64(len(data))
		switch file := picture.Folder + "/" + name; {
		case errors.Is(err, fs.ErrNotExist):
			v.problem(file, -1, checkFile, "a training sequence names this image, but the file is missing: %s", picture.Remedy)
		case errors.Is(err, picture.ErrDamaged):
			v.problem(file, -1, checkFile, "%v: %s", picture.ErrDamaged, picture.Remedy)
		case err != nil:
			v.problem(file, -1, checkFile, "%v", err)
		}
	})
}
