package view

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"focus/dataset"
	"focus/internal/batch/rundir"
)

// evaluationMark stands between the name of a training run and the number of one of its evaluations.
const evaluationMark = "~"

// evaluation is an evaluation of a training, with the addresses of its pages.
type evaluation struct {
	recordedEvaluation
	// Training is the name of the training run in addresses.
	Training string
	// Kept says that its rollouts are stored.
	Kept bool
}

// evaluationsOf returns the evaluations of the run whose name in addresses is name.
func evaluationsOf(s *snapshot, name string) (all []evaluation) {
	for _, e := range s.Evaluations {
		_, kept := e.Folder(e.dir)
		all = append(all, evaluation{e, name, kept})
	}
	return all
}

// R returns the name of the evaluation in addresses.
func (e evaluation) R() string { return e.Training + evaluationMark + e.name() }

// name is the number of its line, with the tag of its run.
func (e recordedEvaluation) name() string { return strconv.Itoa(e.Number) + e.tag }

// Rollouts returns the address of the table of its tasks, from the list of runs.
func (e evaluation) Rollouts() string { return e.R() + "/" }

// Percent writes the success.
func (e evaluation) Percent() string { return fmt.Sprintf("%.1f\u202f%%", 100**e.Success) }

// target is what a name in an address stands for: a run, a training, or the rollouts of one evaluation.
type target struct {
	*snapshot
	// R is that name.
	R string
	// Evaluation is nil for a whole run. Otherwise training is the run that it belongs to.
	Evaluation *evaluation
	training   *snapshot
}

// Caption returns what a page calls the target.
func (t target) Caption() string {
	if t.Evaluation == nil {
		return t.Called
	}
	return "step " + count(t.Evaluation.Step)
}

// TrainingName returns what a page calls the training of an evaluation. It is empty for a whole run.
func (t target) TrainingName() string {
	if t.Evaluation == nil {
		return ""
	}
	return t.training.Called
}

// MissingOfEvaluation counts the scored rollouts of the page's evaluation that the files do not have.
func (p *runPage) MissingOfEvaluation() int {
	if !p.Run.Ready() {
		return 0
	}
	return max(0, p.Evaluation.Scored-p.Summary.Scored)
}

// open returns the target of a name in an address.
func (s *Server) open(name string) (target, error) {
	name, number, isEvaluation := strings.Cut(name, evaluationMark)
	r, name, err := s.find(name)
	if err != nil {
		return target{}, err
	}
	if !isEvaluation {
		return target{snapshot: r.ready(), R: name}, nil
	}
	training := r.look()
	at := slices.IndexFunc(training.Evaluations, func(e recordedEvaluation) bool { return e.name() == number })
	if at < 0 {
		return target{}, fmt.Errorf("%s has no evaluation %q, or a rollback has undone it", training.Called, number)
	}
	recorded := training.Evaluations[at]
	dir, kept := recorded.Folder(recorded.dir)
	e := evaluation{recorded, name, kept}
	if !kept {
		return target{}, fmt.Errorf("the rollouts of the evaluation at step %d are no longer stored", e.Step)
	}
	return target{s.evaluations.open(e, dir, s.newRun).ready(), e.R(), &e, training}, nil
}

// evaluationRuns has the runs of the evaluations that somebody has asked for. A training can have hundreds, so the
// others are not read.
type evaluationRuns struct {
	mu sync.Mutex
	// byName has the same run under several names if evaluations share it.
	byName map[string]*openEvaluation
	byDir  map[string]*run
}

// openEvaluation is an evaluation in the run with its rollouts.
type openEvaluation struct {
	recordedEvaluation
	run *run

	mu sync.Mutex
	// own is the part of whole that belongs to the evaluation.
	whole, own *snapshot
}

// open returns the evaluation whose rollouts are in dir. It reads each folder once.
func (e *evaluationRuns) open(of evaluation, dir string, newRun func() *run) *openEvaluation {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byDir == nil {
		e.byName = map[string]*openEvaluation{}
		e.byDir = map[string]*run{}
	}
	if e.byDir[dir] == nil {
		r := newRun()
		r.first = &folder{dir: dir}
		r.show(strings.TrimPrefix(of.Run, "../"), alone(r.first))
		e.byDir[dir] = r
	}
	if old := e.byName[of.R()]; old == nil || old.run != e.byDir[dir] || old.Draws != of.Draws {
		e.byName[of.R()] = &openEvaluation{recordedEvaluation: of.recordedEvaluation, run: e.byDir[dir]}
	}
	return e.byName[of.R()]
}

// ready returns the snapshot of the run with only this evaluation.
func (e *openEvaluation) ready() *snapshot {
	whole := e.run.ready()
	if !e.SharesRun() {
		return whole
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.whole == whole {
		return e.own
	}
	own := whole.only(func(t *dataset.TreeEntry) bool { return e.HasDraw(t.Draw) })
	// The metrics, the job's counts and the warnings are about all evaluations of the run.
	own.Last = rundir.Progress{}
	own.Last.Limits = whole.Last.Limits
	own.history = func() ([]rundir.Progress, error) { return nil, nil }
	own.Notices = nil
	own.Starts = nil
	own.Training.Steps = slices.DeleteFunc(slices.Clone(whole.Training.Steps), func(s rundir.Step) bool { return s.Number != e.Step })
	e.whole, e.own = whole, own
	return own
}

// named returns the open evaluations by their names in addresses.
func (e *evaluationRuns) named() map[string]*openEvaluation {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.byName)
}

// all returns each open run once.
func (e *evaluationRuns) all() []*run {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Collect(maps.Values(e.byDir))
}
