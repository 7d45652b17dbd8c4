package job

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/host/pausetime"
	"focus/internal/resume/replies"
	"focus/internal/turn/picture"
)

// runStore opens the log of replies and the rows of a run. It refuses the run of another model or of other code, and
// chooses the unfinished runs whose replies the job may use.
type runStore struct {
	plan  *Plan
	model *OpenModel
	// claim is [Live].Claim. disk, if it is set, takes its place for the rows and the log.
	claim *rundir.Claim
	disk  dataset.FS
	// diskClock adds up the time in which the run has waited for its file system.
	diskClock pausetime.Clock
	// predecessors has the folders of the unfinished earlier runs whose replies fit the job.
	predecessors []string
	// pictures is nil until [Live.Run] is called.
	pictures *picture.Store
}

// files returns the file system of the rows and the log.
func (st *runStore) files() dataset.FS {
	if st.disk != nil {
		return timedDisk{st.disk, &st.diskClock}
	}
	return timedDisk{st.claim, &st.diskClock}
}

// Pictures returns the store of the run that [Live.Run] writes. All who write its pictures must use this one, because
// only it knows which of them output.max_mib may delete.
func (l *Live) Pictures() *picture.Store { return l.store.pictures }

// openLog opens the whole log of replies. It refuses another model than the one in the log.
func (st *runStore) openLog(dir string) (*replies.Log, error) {
	return st.openLogWith(dir, replies.Open)
}

// continueLog is openLog for a run that goes on, and so needs only the replies of its unwritten tasks.
func (st *runStore) continueLog(dir string) (*replies.Log, error) {
	if st.plan.Driven() {
		return st.openLog(dir) // it starts empty, and no later process reads it
	}
	return st.openLogWith(dir, func(folder string, h replies.Header, others ...string) (*replies.Log, error) {
		return replies.Resume(folder, h, rundir.ReadBookmark(dir), others...)
	})
}

func (st *runStore) openLogWith(dir string, open func(string, replies.Header, ...string) (*replies.Log, error)) (*replies.Log, error) {
	var older []string
	for _, run := range st.otherRuns() {
		older = append(older, filepath.Join(run, rundir.RepliesName))
	}
	log, err := open(filepath.Join(dir, rundir.RepliesName), engine.HeaderOf(st.model.Policy), older...)
	if err != nil {
		return nil, err
	}
	log.OtherLimits = st.otherLimits()
	log.SameMethods = st.plan.reusesDecisions()
	if st.plan.Driven() {
		log.RotateBytes = st.plan.Config.Output.SizeLimit().Replies()
	}
	log.Create = func(path string) (io.WriteCloser, error) { return st.files().Create(path) }
	log.Remove = st.files().Remove
	// The log of replies names the weights with which the run began. Weights that `focus weights` has given the run
	// since then do not count as another model.
	updated := func(d replies.Difference) bool { return d.Part == "weights" && st.model.hasLastWeights(dir) }
	if changed := describeDifferences(slices.DeleteFunc(slices.Clone(log.Differences()), updated)); changed != "" {
		return nil, errors.Join(otherModel(dir, changed), log.Close())
	}
	return log, nil
}

func (st *runStore) openFiles(dir string, md dataset.Metadata) (*rundir.Files, error) {
	o := st.plan.Config.Output
	return rundir.Open(dataset.Config{
		Dir: dir, Metadata: md, BatchRows: o.BatchRows, BatchBytes: o.BatchMiB << 20, ShardBytes: o.ShardMiB << 20, FS: st.files(),
		Compression: o.Compression, LargeColumns: o.LargeColumns, ForgetTrees: st.plan.Driven(),
		Pictures: st.pictures, Warnings: st.plan.Warnings,
	}, o.SizeLimit())
}

// continuesDriven prepares the run of a trainer for resuming. It refuses a policy with another tokenizer or chat
// template than the run had, and deletes the log of replies, which earlier weights have sampled.
func (st *runStore) continuesDriven(dir string, old rundir.File) error {
	now := &st.model.Can.Description
	if now.TokenizerHash != old.Policy.TokenizerHash || now.TemplateHash != old.Policy.TemplateHash {
		return otherModel(dir, "it has another tokenizer or chat template")
	}
	if err := rundir.ForgetLoading(st.claim, dir); err != nil {
		return err
	}
	now.Model = old.Policy.Model // all files of a run name the model that it began with
	return rundir.DeleteReplies(st.claim, dir)
}

// sameCode refuses a job whose code has changed since the run in dir began. now has the hashes of the job's code, as
// [Live.Code] returns them.
func (st *runStore) sameCode(dir string, old rundir.File, now map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(old.Code)) {
		if sum, loaded := now[name]; !loaded || sum == old.Code[name] {
			continue
		}
		object, isOfVariables := strings.CutSuffix(name, " (variables)")
		if !isOfVariables {
			return fmt.Errorf("resume %s: %s %w", dir, name, ErrOtherCode)
		}
		if st.plan.fixedVariables {
			return fmt.Errorf("resume %s: a variable that %s reads %w", dir, object, ErrOtherCode)
		}
		text := fmt.Sprintf("%s reads variables that had other values when %s began", object, dir)
		if old.Driven {
			// A training may change its variables to follow a schedule, and has used its earlier rollouts already.
			st.plan.Warnings.WarnEach(notice.ObjectVariables, text+". The rollouts that it has already keep their rewards")
			continue
		}
		st.plan.Warnings.WarnEach(notice.VariablesChanged, fmt.Sprintf("%s, so its rollouts would follow two rules. Restore the values, or pass reuse=%q and a new `out`. "+
			`If they change no result, pass warnings={"variables-changed": "ignore"}`, text, dir))
	}
	return nil
}
