package job

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"focus/cmd/internal/run/engine"
	"focus/cmd/internal/run/rundir"
	"focus/internal/notice"
	"focus/internal/replies"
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
func (l *Live) choosePredecessors(out string) {
	var last string
	var obstacle error
	for _, name := range l.Plan.predecessors {
		last = filepath.Join(out, "..", name)
		obstacle = l.checkPredecessor(last)
		if obstacle == nil {
			l.predecessors = append(l.predecessors, last)
		}
	}
	if last == "" || l.Plan.resumed != "" {
		return
	}
	if errors.Is(obstacle, rundir.ErrBusy) {
		// Several scripts may run at once on purpose, so this is no warning.
		_, _ = fmt.Fprintf(l.Plan.notices(), "%s is still running, so %s takes no replies from it\n", last, out)
		return
	}
	text := fmt.Sprintf("%s is unfinished. This call starts the new run %s, in which tools and rewards run again. ", last, out)
	if len(l.predecessors) > 0 {
		text += fmt.Sprintf("For equal requests, it reuses the model's replies from %s. ", strings.Join(l.predecessors, ", "))
	}
	if obstacle != nil {
		text += fmt.Sprintf("It takes no replies from %s, because %v. ", last, obstacle)
	}
	text += fmt.Sprintf("To resume the unfinished run instead, pass out=%q with the job that began it", last)
	l.Plan.Warnings.Warn(notice.RunUnfinished, text)
}

// checkPredecessor says why the job cannot take the replies of the run in dir. It returns nil if it can.
func (l *Live) checkPredecessor(dir string) error {
	if rundir.Running(dir) {
		return rundir.ErrBusy
	}
	old, err := rundir.Read(dir)
	if err != nil {
		return err
	}
	// The rules decide the prompts, and also the arithmetic of the embedded engine.
	if old.Rules != l.Plan.Rules {
		return errors.New("that run has the rules of another release")
	}
	// A log names only the weights of its start.
	if updated, err := rundir.ReadWeights(dir); err != nil || updated.Version != "" || old.Driven {
		return errors.New("the weights have changed during that run")
	}
	differences, err := l.differencesFromLog(filepath.Join(dir, rundir.RepliesName))
	if err != nil {
		return err
	}
	// A key such as policy.extra_body changes the replies, although neither the log nor a request shows it.
	keys := l.Plan.changesSince(old.Config, l.sourcePlans(), func(key string) bool {
		return !strings.HasPrefix(key, "policy") || l.Plan.MayChange(key)
	})
	changed := cmp.Or(describe(differences), old.Policy.Weights.Changed(l.Can.Description.Weights), strings.Join(keys, "; "))
	if changed != "" {
		return fmt.Errorf("the model is not the same: %s", changed)
	}
	return nil
}

// differencesFromLog compares the policy with that of each file of another run's log. It writes nothing.
func (l *Live) differencesFromLog(dir string) ([]replies.Difference, error) {
	if _, err := replies.HeaderIn(dir); err != nil {
		return nil, errors.New("its log of replies is empty or damaged")
	}
	log, err := replies.Open(dir, engine.HeaderOf(l.Policy))
	if err != nil {
		return nil, err
	}
	return log.Differences(), log.Close()
}
