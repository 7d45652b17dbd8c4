package wholejobs

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"focus/internal/turn/picture"
	"focus/internal/turn/picture/picturemodel"
	"focus/policy/tinylm"
)

// modelOf returns the model of a job. That of --tokenizer need not have tokens for pictures.
func (r *runner) modelOf(w workload) (model, error) {
	if !w.pictures {
		return r.model, nil
	}
	r.report.Tokenizer = cmp.Or(r.report.Tokenizer, "embedded")
	dir, err := os.MkdirTemp(r.harness.Dir, "model")
	if err != nil {
		return model{}, err
	}
	if err := picturemodel.Write(dir, tinylm.Bundled()); err != nil {
		return model{}, err
	}
	return modelIn(dir)
}

// countPictures refuses a run that has not stored a new picture for each turn, because it would look fast.
func (r *run) countPictures(out string) error {
	folder := filepath.Join(out, picture.Folder)
	files, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	r.Pictures = int64(len(files))
	if r.Pictures != r.Turns {
		return fmt.Errorf("the run has %d pictures for %d turns", r.Pictures, r.Turns)
	}
	r.PictureBytes, err = sizeOf(folder)
	return err
}

// perPicture is in milliseconds.
func perPicture(without, with run) float64 { return 1e3 * per(with.CPU-without.CPU, with.Pictures) }
