package rundir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/turn/picture"
)

// filesOfRun are the files that a run has. The manifest is deleted first, so that no reader trusts
// missing files, and run.json last, so that a run that is partly deleted can still be replaced. The
// new run deletes unfinished files itself.
var filesOfRun = []string{
	dataset.ManifestName, "shards/samples-??????.arrows", "shards/nodes-??????.arrows", "unplayed/??????.json", "seconds/??????.json", "trees/??????.json", "uses/??????.json",
	"outcomes/??????.json", RepliesName + "/??????.log", appliedName, metricsName, printedName, warningsName, inputsName, valuesName, SkippedName, pictureSumsName, pictureSourcesName, TrainingName, originName, stepsName, evaluationsName, weightsName, loadingName, unclosedName, offerName + "*",
	picture.Folder + "/" + strings.Repeat("[0-9a-f]", 64), picture.ColumnFolder + "/" + strings.Repeat("[0-9a-f]", 64), RunName,
}

// CheckReplace refuses a folder whose run cannot be deleted for a new one. It writes nothing.
func CheckReplace(dir string) error {
	err := CheckOut(dir)
	if !errors.Is(err, dataset.ErrHoldsRun) {
		return err // there is nothing to delete
	}
	if Running(dir) {
		return fmt.Errorf("replace %s: %w", dir, ErrBusy)
	}
	return isRun(dir)
}

// isRun returns an error if a file in dir has the name of one of a run, but focus did not write it.
func isRun(dir string) error {
	old, err := Read(dir)
	if errors.Is(err, fs.ErrNotExist) {
		_, err = dataset.Read(dir)
	} else if err == nil && (old.RunID == "" || old.ConfigSHA256 == "") {
		err = fmt.Errorf("%s is not that of a run", RunName)
	}
	if err != nil {
		return fmt.Errorf("replace %s: it is not a run of focus, so nothing was deleted: %w", dir, err)
	}
	return nil
}

// Delete deletes the files of the run in dir. It leaves all other files. The folder is locked.
func Delete(claim *Claim, dir string) error {
	if err := CheckOut(dir); !errors.Is(err, dataset.ErrHoldsRun) {
		return err
	}
	if err := isRun(dir); err != nil {
		return err
	}
	if err := new(EvaluationRuns).deleteBeyond(dir, 0); err != nil {
		return fmt.Errorf("replace %s: %w", dir, err)
	}
	if err := deleteMatches(claim, dir, filesOfRun); err != nil {
		return fmt.Errorf("replace %s: %w", dir, err)
	}
	return nil
}

// DeleteRows deletes all that a run has made of its replies, so that it can be made again. run.json, origin.json,
// the log of replies and the pictures that the log names stay. The folder is locked.
func DeleteRows(claim *Claim, dir string) error {
	stays := func(pattern string) bool {
		folder := path.Dir(pattern)
		return pattern == RunName || pattern == originName || folder == RepliesName || folder == picture.Folder
	}
	return deleteMatches(claim, dir, slices.DeleteFunc(slices.Clone(filesOfRun), stays))
}

// DeleteReplies deletes the log of replies of the run in dir.
func DeleteReplies(claim *Claim, dir string) error {
	if err := deleteMatches(claim, dir, []string{RepliesName + "/*.log"}); err != nil {
		return err
	}
	_ = os.Remove(filepath.Join(dir, RepliesName)) // there may be none, or it has files of the user
	return nil
}

func deleteMatches(claim *Claim, dir string, patterns []string) error {
	for _, pattern := range patterns {
		names, err := fs.Glob(os.DirFS(dir), pattern)
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := claim.Remove(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}
