package training

import (
	"maps"
	"slices"
	"strings"

	"focus/dataset"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
)

// Evaluated gives an evaluation the metrics of a batch. The zero value has no rows.
type Evaluated struct{ groups []*group }

// Add takes the next row of the evaluation, and does not keep it.
func (e *Evaluated) Add(s *dataset.Sample) {
	if len(e.groups) == 0 || e.groups[len(e.groups)-1].result.tree != s.TreeID {
		e.groups = append(e.groups, &group{result: &result{source: s.Info.Task.Source}})
	}
	e.groups[len(e.groups)-1].result.measure(s)
}

// Metrics returns the numbers of the rows and of their counts.
func (e *Evaluated) Metrics(count *tally.Tally) map[string]float64 {
	m := evaluatedMetrics(count, e.groups)
	for name, own := range count.Sources {
		groups := slices.DeleteFunc(slices.Clone(e.groups), func(g *group) bool { return g.result.source != name })
		m.addSource(name, evaluatedMetrics(own, groups))
	}
	return m
}

// evaluatedMetrics leaves out what only a training has: stale and dropped groups.
func evaluatedMetrics(count *tally.Tally, groups []*group) metrics {
	m := metricsWith(count, groups, 0, dropCounts{})
	maps.DeleteFunc(m, func(name string, _ float64) bool {
		return strings.HasPrefix(name, "dropped/") || strings.HasPrefix(name, "staleness/") || strings.HasSuffix(name, "/mean_with_dropped")
	})
	return m
}

// WithEvaluationFolder calls play with a new folder in the run. Call it within [Session.WithPolicy].
func (s *Session) WithEvaluationFolder(play func(dir string) error) error {
	if err := s.run.Claim.Check(); err != nil {
		return err
	}
	return s.evaluations.With(s.run.Dir, s.run.Plan.Config.Output.SizeLimit(), play)
}

// RecordEvaluation appends an evaluation to the files of the run. Call it within [Session.WithPolicy], where the
// weights cannot change.
func (s *Session) RecordEvaluation(e rundir.Evaluation) error {
	s.recording.Lock()
	defer s.recording.Unlock()
	if err := s.run.Claim.Check(); err != nil {
		return err
	}
	s.mu.Lock()
	e.Life, e.Updates = s.life.Number, s.schedule.updates
	e.Version, e.After = s.weights.Version, s.lastTree
	s.mu.Unlock()
	return e.AppendTo(s.run.Dir, s.run.Plan.Config.Output.SizeLimit())
}
