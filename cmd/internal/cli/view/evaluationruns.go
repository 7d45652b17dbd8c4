package view

import (
	"fmt"
	"maps"
	"path/filepath"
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
	rundir.Evaluation
	// Training is the name of the training run in addresses.
	Training string
	// Kept says that its rollouts are stored.
	Kept bool
}

// evaluationsOf returns the evaluations of the run whose name in addresses is name.
func evaluationsOf(s *snapshot, name string) (all []evaluation) {
	for _, e := range s.Evaluations {
		_, kept := e.Folder(s.Dir)
		all = append(all, evaluation{e, name, kept})
	}
	return all
}

// R returns the name of the evaluation in addresses.
func (e evaluation) R() string { return e.Training + evaluationMark + strconv.Itoa(e.Number) }

// Rollouts returns the address of the table of its tasks, from the list of runs.
func (e evaluation) Rollouts() string { return tableAddress(e.R(), e.Query(), "") }

// Percent writes the success.
func (e evaluation) Percent() string { return fmt.Sprintf("%.1f\u202f%%", 100**e.Success) }

// target is what a name in an address stands for: a run, or an evaluation in the run that has its rollouts.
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

// selection returns the query for the rollouts of the target.
func (t target) selection() string {
	if t.Evaluation == nil {
		return ""
	}
	return t.Evaluation.Query()
}

// query is selection after parsing.
func (t target) query() dataset.Query {
	q, _ := dataset.ParseQuery(t.selection()) // it compares only whole numbers, so it is valid
	return q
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
	at := slices.IndexFunc(training.Evaluations, func(e rundir.Evaluation) bool { return strconv.Itoa(e.Number) == number })
	if at < 0 {
		return target{}, fmt.Errorf("%s has no evaluation %q", training.Called, number)
	}
	folder, kept := training.Evaluations[at].Folder(training.Dir)
	e := evaluation{training.Evaluations[at], name, kept}
	if !kept {
		return target{}, fmt.Errorf("the rollouts of the evaluation at step %d are no longer stored", e.Step)
	}
	rollouts := s.evaluations.open(e.R(), &run{dir: folder, called: strings.TrimPrefix(filepath.ToSlash(e.Run), "../"), tok: s.cfg.Tokenizer})
	return target{rollouts.ready(), e.R(), &e, training}, nil
}

// evaluationRuns has the runs of the evaluations that somebody has asked for. A training can have hundreds, so the
// others are not read.
type evaluationRuns struct {
	mu sync.Mutex
	// byName has the same run under several names if evaluations share it.
	byName map[string]*run
	byDir  map[string]*run
}

// open gives r a name and returns it. If its folder is open already, it takes that run instead.
func (e *evaluationRuns) open(name string, r *run) *run {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byDir == nil {
		e.byName = map[string]*run{}
		e.byDir = map[string]*run{}
	}
	if e.byDir[r.dir] == nil {
		e.byDir[r.dir] = r
	}
	e.byName[name] = e.byDir[r.dir]
	return e.byName[name]
}

// named returns the open runs by their names in addresses.
func (e *evaluationRuns) named() map[string]*run {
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
