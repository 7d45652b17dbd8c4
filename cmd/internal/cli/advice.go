package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/rundir"
)

// adviceForFolderOfTraining has the advice for the errors for which [advised] would name --resume or --reuse, which
// focus job lacks.
func adviceForFolderOfTraining(err error) string {
	switch {
	case isOfDisk(err):
		return "When the disk can be written to again, start the training again to resume it"
	case wrapsAny(err, dataset.ErrDamaged, dataset.ErrHoldsRun):
		return "Restore the run, or go on in a new output folder: the trainer's state says which tasks come next"
	case errors.Is(err, job.ErrOldFormat):
		return "Go on in a new output folder, with another `out`: the trainer's state says which tasks come next"
	case errors.Is(err, job.ErrBadRow):
		return "Go on without such rows with tasks.skip_bad_rows=true, or correct the file and use a new output folder"
	}
	return ""
}

// adviceToContinue says how the unfinished run in dir goes on.
func adviceToContinue(dir string) string {
	if described, err := rundir.Read(dir); err == nil && described.Driven {
		return "start the training again to continue it"
	}
	return "continue it with focus run JOB.yaml --resume"
}

// advised adds the flags that help to an error of the run in dir. sum is empty if nothing was played.
func advised(err error, dir string, sum job.Summary) error {
	const elsewhere = "choose another folder with --out"
	is := func(target error) bool { return errors.Is(err, target) }
	_, output := errors.AsType[*job.OutputError](err)
	switch {
	case errors.As(err, new(advisedError)): // such as that of a training, which has no flags
		return err
	case output && is(syscall.EROFS):
		return fmt.Errorf("%w; make the folder writable, or %s", err, elsewhere)
	case isOfDisk(err):
		if at, ok := errors.AsType[*fs.PathError](err); ok {
			err = at // it names the file and what is wrong with the disk
		}
		return fmt.Errorf("%w; when the disk can be written to again, continue the run with --resume", err)
	case is(dataset.ErrDamaged), is(job.ErrOtherCode):
		return fmt.Errorf("%w. Restore it, or start a new run with --reuse %s --out NEW_FOLDER: it uses the replies that the model gave in this run", err, dir)
	case is(rundir.ErrNoManifest):
		return fmt.Errorf("%w; delete the run with --replace, or %s", err, elsewhere)
	case is(dataset.ErrHoldsRun):
		return fmt.Errorf("%w: continue it with --resume, delete it with --replace, or %s", err, elsewhere)
	case is(job.ErrBadRow):
		return fmt.Errorf("%w. Go on without such rows with --resume --set tasks.skip_bad_rows=true, or correct the file and start a new run with --reuse %s --out NEW_FOLDER", err, dir)
	case is(job.ErrNewReply):
		return fmt.Errorf("%w: start the server and continue with --resume", job.ErrNewReply)
	case output:
		return fmt.Errorf("%w; for a new run, %s", err, elsewhere)
	}
	return WithAdvice(err, adviceForRun(sum, dir))
}
