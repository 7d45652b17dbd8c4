package job

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
)

// StartOverAfter lets a new run take the model's replies from the unfinished run in dir, which must have the same
// parent folder. The user has not asked for these replies. So, unlike with [Plan.Reuse], an old run that does not fit
// the job is left out without an error.
func (p *Plan) StartOverAfter(dir string) error {
	old, err := rundir.Read(dir)
	if err != nil {
		return fmt.Errorf("read %s of %s: %w", rundir.RunName, dir, err)
	}
	// A run copies only the replies that it has used. The other replies are still in the unfinished runs before it, so
	// those runs stay in the list.
	p.predecessors = old.Predecessors
	p.predecessors = append(p.predecessors, filepath.Base(dir))
	return nil
}

// choosePredecessors decides which unfinished earlier runs may give their replies to the run in out. For a new run, it
// tells the user what it has decided.
func (st *runStore) choosePredecessors(out string, sources Sources) {
	var last string
	var obstacle error
	for _, name := range st.plan.predecessors {
		last = filepath.Join(out, "..", name)
		obstacle = st.checkPredecessor(last, sources)
		if obstacle == nil {
			st.predecessors = append(st.predecessors, last)
		}
	}
	if last == "" || st.plan.resumed != "" {
		return
	}
	if errors.Is(obstacle, rundir.ErrBusy) {
		// Several scripts may run at once on purpose, so this is no warning.
		_, _ = fmt.Fprintf(st.plan.progress(), "%s is still running, so %s takes no replies from it\n", last, out)
		return
	}
	text := fmt.Sprintf("%s is unfinished. This call starts the new run %s, in which tools and rewards run again. ", last, out)
	if len(st.predecessors) > 0 {
		text += fmt.Sprintf("For equal requests, it reuses the model's replies from %s. ", strings.Join(st.predecessors, ", "))
	}
	if obstacle != nil {
		text += fmt.Sprintf("It takes no replies from %s, because %v. ", last, obstacle)
	}
	if CheckRules(last) == nil {
		text += fmt.Sprintf("To resume the unfinished run instead, pass out=%q with the job that began it", last)
	}
	st.plan.Warnings.Warn(notice.RunUnfinished, strings.TrimSuffix(text, ". "))
}

// checkPredecessor says why the job cannot take the replies of the run in dir. It returns nil if it can.
func (st *runStore) checkPredecessor(dir string, sources Sources) error {
	if rundir.Running(dir) {
		return rundir.ErrBusy
	}
	old, err := rundir.Read(dir)
	if err != nil {
		return err
	}
	// A log of replies names only the weights with which its run began.
	if updated, err := rundir.ReadWeights(dir); err != nil || updated.Version != "" || old.Driven {
		return errors.New("the weights have changed during that run")
	}
	differences, err := st.model.differencesFromLog(filepath.Join(dir, rundir.RepliesName))
	if err != nil {
		return err
	}
	// A key such as policy.extra_body changes the replies, although neither the log nor a request shows it.
	keys := st.plan.changesSince(old.Config, sources.plans(), func(key string) bool {
		return !strings.HasPrefix(key, "policy") || st.plan.MayChange(key)
	})
	changed := cmp.Or(describeDifferences(differences), old.Policy.Weights.Changed(st.model.Can.Description.Weights), strings.Join(keys, "; "))
	if changed != "" {
		return fmt.Errorf("the model is not the same: %s", changed)
	}
	return nil
}
