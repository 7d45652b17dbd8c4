package job

import (
	"errors"
	"fmt"
	"path/filepath"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/resume/replies"
)

// OtherRulesError refuses to resume an unfinished run that has another stamp than [rundir.Rules]. Its new rows would
// differ from its old ones, and nobody would see that. Callers add how a new run reuses its replies.
type OtherRulesError struct {
	// Dir is the folder of the run, and Version the release that began it.
	Dir, Version string
	// Replies is the folder to reuse. It is empty if the run has no logged reply.
	Replies string
}

func (e *OtherRulesError) Error() string {
	return fmt.Sprintf("resume %s: the run is unfinished, and was begun by focus %s, which has other rules for prompts and rewards", e.Dir, e.Version)
}

// CheckRules returns an [*OtherRulesError] if dir has a run with another stamp. It changes nothing.
func CheckRules(dir string) error {
	old, err := rundir.Read(dir)
	if err != nil || old.Rules == rundir.Rules {
		return nil //nolint:nilerr // [Plan.Resume] reports a run that cannot be read
	}
	e := &OtherRulesError{Dir: dir, Version: old.Version}
	for _, run := range append(reusedBefore(old), dir) {
		if HasReplies(run) {
			e.Replies = run
		}
	}
	return e
}

// HasReplies reports whether the run in dir has a log of replies that another run can reuse.
func HasReplies(dir string) bool {
	_, err := replies.HeaderIn(filepath.Join(dir, rundir.RepliesName))
	return err == nil
}

// ErrOldFormat refuses to go on with a training in a folder whose format this focus only reads.
var ErrOldFormat = errors.New("which this focus reads but does not write")

// RulesChanged is the text of the warning [notice.RulesChanged].
const RulesChanged = "another release of focus began this training. It goes on under the rules and defaults of this release, so prompts, rewards and advantages can change"

// manifestOf returns the manifest of a run. If there is none yet, the result has only the format.
func manifestOf(dir string, old rundir.File) dataset.Manifest {
	run, err := dataset.Read(dir)
	if err != nil { // opening the files reports a damaged manifest
		return dataset.Manifest{Format: old.FormatVersion}
	}
	return run.Manifest
}

// keepLargeColumns lets a resumed run store large columns as it has begun, because its digest depends on that. Only a
// run without rows follows the key.
func (p *Plan) keepLargeColumns(dir string, m dataset.Manifest) {
	wanted, kept := p.Config.Output.LargeColumns, m.LargeColumns()
	if wanted != "" && len(m.Shards) == 0 {
		return
	}
	if wanted != "" && wanted != kept {
		p.Warnings.WarnEach(notice.KeyUnused, fmt.Sprintf("output.large_columns: %s has begun with %s, and keeps that. Use a new output folder for %s", dir, kept, wanted))
	}
	p.Config.Output.LargeColumns = kept
}

// keepTrainingFolder prepares the plan to add rows to the folder of a training, whichever release has begun it.
func (p *Plan) keepTrainingFolder(dir string, old rundir.File) error {
	m := manifestOf(dir, old)
	if m.Format < m.LargeColumns().Format() { // a new run that stores them alike has a newer format
		return fmt.Errorf("resume %s: the folder has format %d, %w", dir, m.Format, ErrOldFormat)
	}
	p.keepLargeColumns(dir, m)
	if old.Rules != rundir.Rules {
		p.Warnings.Warn(notice.RulesChanged, RulesChanged)
	}
	return nil
}

// restamp gives the folder of a training the present stamp, so that the next start does not warn again. Each shard keeps
// the stamp of its own rows.
func (l *Live) restamp(dir string, old rundir.File) error {
	if !old.Driven || old.Rules == rundir.Rules {
		return nil
	}
	old.Rules = rundir.Rules
	old.RootWeights = l.Sources.rootWeights(l.Plan.rootWeights)
	return old.Write(l.store.files(), dir)
}
