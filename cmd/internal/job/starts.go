package job

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"focus/cmd/internal/job/starts"
	"focus/dataset/taskfile"
	"focus/internal/batch/adviser"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/rollout"
	"focus/search"
)

// checkStart reports the keys that cannot work with tasks.start, the reverse curriculum.
func (p *Plan) checkStart() error {
	c := p.Config
	if !c.Tasks.Start.On() {
		return nil
	}
	var errs []error
	if p.hasProgram() {
		errs = append(errs, errors.New("tasks.start: cannot be used with a program, which writes its own prompts, so a conversation does not say what it would ask: remove it, or use the agent loop of focus"))
	}
	if c.Tasks.prefills() {
		errs = append(errs, errors.New("tasks.start: cannot be used with tasks.prefill, because both give the first reply: remove one"))
	}
	if p.singleReply() {
		errs = append(errs, errors.New("tasks.start: gives whole turns, and without an environment a rollout is one reply: to give its beginning, use tasks.prefill"))
	}
	return errors.Join(errs...)
}

// openStarts finds the solved conversations within which the rollouts of a source begin, if it has tasks.start.
func (l *Live) openStarts(ctx context.Context, s *Source) (err error) {
	c := s.Plan.Config.Tasks.Start
	s.SolvedAbove = c.Above()
	s.agent.IgnoreInGiven = c.Ignored()
	if err := l.checker.checkOwnThreshold(c); err != nil {
		return err
	}
	if _, worker := s.Plan.Mode.(Part); worker || !c.On() || !c.Brings() {
		return nil // a worker gets each solved conversation with its task from the coordinator
	}
	if c.From == "" {
		set, isFile := s.Tasks.(*taskfile.Set)
		if isFile && !set.HasSolved() {
			return fmt.Errorf("tasks.start.column: no row has %q; focus tasks shows the columns", c.Column)
		}
		if !isFile && s.Tasks.Len() > 0 {
			return errors.New("tasks.start.column: is only for a dataset: name it with tasks.path, or use tasks.start.from")
		}
		return nil
	}
	s.solvedEarlier, err = starts.Open(ctx, c, s.Plan.Source)
	if err != nil {
		return err
	}
	n := min(firstRows, s.Tasks.Len())
	for row := range n {
		t, ok := s.keyOnly(row, 0)
		if !ok {
			t, _ = s.Tasks.Task(row) // the check of the rows reports errors
		}
		if t, _ := s.withSolved(t); t.Solved != nil {
			return nil
		}
	}
	if n > 0 {
		l.Plan.Warnings.WarnEach(notice.StartAtRoot, fmt.Sprintf("tasks.start.from: %s has solved none of the first %d tasks. Tasks are found by their ids, so it needs the same dataset, or the same seed", c.From, n))
	}
	return nil
}

// checkOwnThreshold refuses a job in which tasks.start.own and the search have different thresholds for a success. The
// search would stop at a rollout that the task does not keep as its solution, or go on after one that it keeps. A
// search that does not rewind and keeps the default threshold uses it only for counting, so each source may then have
// its own.
func (ck sourceChecker) checkOwnThreshold(c starts.Config) error {
	ofSearch := ck.algorithm.Strategy.SolvedAbove()
	searchUsesIt := ck.algorithm.Strategy.Rewinds() || ofSearch != search.Strategy{}.SolvedAbove()
	if !c.Own || !c.On() || !searchUsesIt || c.Above() == ofSearch {
		return nil
	}
	return fmt.Errorf("tasks.start.own: takes rewards above %g for a success, and search.solved_above is %g: set tasks.start.solved_above: %[2]g, or give both another value", c.Above(), ofSearch)
}

// withSolved returns a task with the solved conversation within which its rollouts may begin. Without tasks.start, the
// task has none.
func (s *Source) withSolved(t rollout.Task) (_ rollout.Task, err error) {
	if !s.Plan.Config.Tasks.Start.On() {
		t.Solved = nil
	} else if s.solvedEarlier != nil {
		t.Solved, err = s.solvedEarlier.Of(t.ID)
	}
	return t, err
}

// checkGivenTurns refuses tasks.start if the player or the policy cannot replay the first turns of a solved
// conversation.
func (ck sourceChecker) checkGivenTurns(s *Source) error {
	why := ""
	switch {
	case !s.Plan.Config.Tasks.Start.On():
		return nil
	case s.Player.Abilities().Follow == nil:
		why = "this player cannot replay a given conversation: remove `player`"
	case !ck.model.Can.ExactTokens:
		why = fmt.Sprintf("the policy %s takes no token ids, so focus cannot know the context of a given reply: use policy: {kind: server}", ck.model.Can.Description.Kind)
	case ck.model.Can.Template == nil || ck.model.Can.Encode == nil:
		why = "focus needs the model's chat template to write the given replies: name the model's folder in policy.tokenizer"
	default:
		return nil
	}
	return errors.New("tasks.start: " + why)
}

// maxNamed is the largest number of tasks that get a warning of their own because their solved conversation cannot be
// replayed. A file in the run lists all such tasks.
const maxNamed = 10

// nameUnreproduced lists a task whose solved conversation could not be replayed in a file of the run. Each process does
// that once for a task, and also warns of its first maxNamed such tasks.
func (r *running) nameUnreproduced(g engine.Group) error {
	why := adviser.ReportOf(g.Report).Count.First.Start
	key := rollout.Task{ID: g.Task.ID, Source: g.Task.Source}.Key()
	if why == "" || r.unreproduced[key] {
		return nil
	}
	text := fmt.Sprintf("task %s starts at the root, because its solved conversation is not reproduced: %s", g.Task.ID, why)
	if r.unreproduced == nil {
		r.unreproduced = map[rollout.TaskID]bool{}
		text += fmt.Sprintf(". %s lists all such tasks; %s lets times and the like differ",
			filepath.Join(r.Out, rundir.UnreproducedName), r.live.Plan.worded("tasks.start.ignore"))
	}
	r.unreproduced[key] = true
	if len(r.unreproduced) <= maxNamed {
		r.live.Plan.Warnings.WarnAbout(notice.StartAtRoot, string(key), r.live.Sources.Of(g.Task).Plan.withSourceName(errors.New(text)).Error())
	}
	return r.files.Unreproduced(g.Task, why)
}
