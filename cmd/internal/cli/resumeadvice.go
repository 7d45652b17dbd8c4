package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"focus/cmd/internal/job"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/client/sampler"
	"focus/internal/fault/blame"
	"focus/internal/fault/notice"
	"focus/policy"
)

// resumeHelps says whether a resume helps a run that has ended so. It is empty if the run has ended well, or has not begun.
func resumeHelps(sum job.Summary, err error) blame.Resume {
	switch {
	case sum.Dir == "", err == nil && !sum.Stopped:
		return ""
	case errors.Is(err, rundir.ErrTakenOver):
		return "" // a resume would stop the process that has the run now
	case err == nil:
		return blame.ResumeHelps // a signal has stopped it
	case !sum.Stopped:
		return blame.ResumeCannotHelp // the error came after the last task, as from the check of the files
	case hasWrongSampler(err):
		return blame.ResumeCannotHelp
	case needsFix(err):
		return blame.ResumeAfterFix
	}
	if gaveUp, ok := errors.AsType[*engine.GaveUpError](err); ok {
		return gaveUp.Resume()
	}
	return blame.ResumeAfter(err)
}

// needsFix reports whether an error has no verdict of its own, and would come again until the user acts.
func needsFix(err error) bool {
	if engine.IsBroken(err) || errors.As(err, new(*job.RefusedError)) || errors.As(err, new(*notice.FatalError)) || isOfDisk(err) {
		return true
	}
	return wrapsAny(err, job.ErrBadRow, job.ErrNewReply, policy.ErrNoPictures, policy.ErrEcho)
}

// hasWrongSampler reports whether a server has drawn impossible tokens. It reads the text, because only that comes
// from a worker.
func hasWrongSampler(err error) bool {
	return err != nil && strings.Contains(err.Error(), sampler.ErrImpossible.Error())
}

// adviceForWrongSampler replaces the other advice. A wrong reply whose tokens are all likely passes the test, and
// may be in the log.
const adviceForWrongSampler = "Otherwise do not resume or reuse this run, because earlier replies of that server can be wrong too"

// isOfDisk reports whether a disk is full, read-only or broken.
func isOfDisk(err error) bool {
	return wrapsAny(err, syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO, syscall.EFBIG)
}

func wrapsAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// adviceForRun tells the user of focus run what a resume of the run in dir can do.
func adviceForRun(sum job.Summary, dir string) string {
	newRun := fmt.Sprintf("start a new run with --reuse %s --out NEW_FOLDER", dir)
	switch sum.ResumeHelps {
	case blame.ResumeHelps:
		return "When the cause has passed, the same command with --resume continues the run"
	case blame.ResumeAfterFix:
		return "After you have fixed the cause, --resume continues the run. If it refuses your changes, " + newRun
	case blame.ResumeCannotHelp:
		if !sum.Stopped {
			return "--resume cannot help, because all tasks have been run"
		}
		return "--resume cannot help, because it runs the same code. Fix the code, and " + newRun
	case blame.ResumeUnknown:
		return "focus cannot tell whether --resume helps: it does only if the cause can pass. If you change your code, " + newRun
	}
	return ""
}

// adviceForTraining is like adviceForRun. A training has no flags: it resumes if its folder has a run.
func adviceForTraining(sum job.Summary) string {
	// A trainer can always ask for more, so an error at the very end says nothing about a resume.
	if !sum.Stopped {
		return ""
	}
	switch sum.ResumeHelps {
	case blame.ResumeHelps:
		return "When the cause has passed, start the training again to resume it"
	case blame.ResumeAfterFix:
		return "A resume helps only after you fix the cause. If it refuses your changes, use a new output folder"
	case blame.ResumeCannotHelp:
		return "A resume cannot help, because it runs the same code. Fix the code, and use a new output folder"
	case blame.ResumeUnknown:
		return "focus cannot tell whether a resume helps: it does only if the cause can pass. If you change your code, use a new output folder"
	}
	return ""
}

// advisedError is an error that says what to do next.
type advisedError struct {
	error
	advice string
}

// WithAdvice appends advice to an error. It stays on the last line, because scripts show that line as the reason.
func WithAdvice(err error, advice string) error {
	if err == nil || advice == "" {
		return err
	}
	if hasWrongSampler(err) {
		advice = adviceForWrongSampler
	}
	return advisedError{err, advice}
}

func (e advisedError) Error() string {
	text := strings.TrimRight(e.error.Error(), ".\n")
	if !strings.HasSuffix(text, "?") { // Python ends some errors with "Did you mean: 'type'?"
		text += "."
	}
	return text + " " + e.advice
}

func (e advisedError) Unwrap() error { return e.error }
