package job

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"focus/cmd/internal/run/rundir"
	"focus/internal/notice"
)

// StartOverAfter lets a new run take the model's replies from the unfinished run in dir, which must be beside it.
// Nobody has asked for these replies. So unlike with [Plan.Reuse], a run that does not fit is left out, and the job
// does not take its rules.
func (p *Plan) StartOverAfter(dir string) error {
	old, err := rundir.Read(dir)
	if err != nil {
		return fmt.Errorf("read %s of %s: %w", rundir.RunName, dir, err)
	}
	// A run copies only the replies that it has used, so the others are still with its own predecessors.
	p.predecessors = old.Predecessors
	p.predecessors = append(p.predecessors, filepath.Base(dir))
	return nil
}

// choosePredecessors decides which of them have replies for the run in out. A new run tells the user.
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
		_, _ = fmt.Fprintf(st.plan.notices(), "%s is still running, so %s takes no replies from it\n", last, out)
		return
	}
	text := fmt.Sprintf("%s is unfinished. This call starts the new run %s, in which tools and rewards run again. ", last, out)
	if len(st.predecessors) > 0 {
		text += fmt.Sprintf("For equal requests, it reuses the model's replies from %s. ", strings.Join(st.predecessors, ", "))
	}
	if obstacle != nil {
		text += fmt.Sprintf("It takes no replies from %s, because %v. ", last, obstacle)
	}
	text += fmt.Sprintf("To resume the unfinished run instead, pass out=%q with the job that began it", last)
	st.plan.Warnings.Warn(notice.RunUnfinished, text)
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
	// The rules decide the prompts, and also the arithmetic of the embedded engine.
	if old.Rules != st.plan.Rules {
		return errors.New("that run has the rules of another release")
	}
	// A log names only the weights of its start.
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
	changed := cmp.Or(describe(differences), old.Policy.Weights.Changed(st.model.Can.Description.Weights), strings.Join(keys, "; "))
	if changed != "" {
		return fmt.Errorf("the model is not the same: %s", changed)
	}
	return nil
}
