package job

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"focus/cmd/internal/job/order"
	"focus/cmd/internal/job/starts"
	"focus/dataset"
	"focus/internal/batch/engine"
	"focus/rollout"
)

// Outcome is what the job remembers of a group for later groups. The run keeps its JSON in [dataset.Rows].Outcome.
type Outcome struct {
	order.Outcome
	Start starts.Result `json:"-"`
	// CreditState is the new state of the task. It is empty if the group has not changed that state.
	CreditState string `json:",omitempty"`
	// Additions has what the search has added to the numbers that all tasks share.
	Additions []dataset.SharedAddition `json:",omitempty"`
}

// Learn moves the start of the task in the reverse curriculum, and returns what the order of tasks must know of the
// group. A task whose start has moved is not left out of later epochs, even if its group had zero variance.
func (o Outcome) Learn(v starts.Visit) order.Outcome {
	moved := v.Learn(o.Start)
	return order.Outcome{Scored: o.Scored, Flat: o.Flat && !moved}
}

// OutcomeOf computes the [Outcome] of a group from its training sequences.
func (ss Sources) OutcomeOf(g engine.Group) (o Outcome) {
	start := ss.startOf(g.Task.Source)
	for _, s := range g.Rows.Samples {
		o = outcomeWithRow(o, s, start)
	}
	return o
}

func outcomeWithRow(o Outcome, s *dataset.Sample, start starts.Config) Outcome {
	o.Start = o.Start.With(s, start)
	o.CreditState = cmp.Or(o.CreditState, s.Info.CreditState)
	o.Additions = append(o.Additions, s.Info.SharedAdditions...)
	// A rollout with a fold has several training sequences, and counts once. Probes and rollouts that the advantage
	// estimator leaves out are not trained, so they do not show whether the task teaches anything.
	trained := s.Kind != dataset.KindProbe && s.Info.Invalid != dataset.InvalidOverlong && s.Info.Invalid != dataset.InvalidMasked
	if s.IsLastRow && s.RolloutReward() != nil && trained {
		o.Scored++
		o.Flat = s.Info.ZeroSpread
	}
	return o
}

// errStopped says that the run was stopped while its outcomes were read.
var errStopped = errors.New("stopped")

// storedOutcomes returns the outcome of each group of the run in dir. It calls isStopped for each row that it reads.
func (ss Sources) storedOutcomes(dir string, isStopped func() bool) (map[rollout.TreeID]Outcome, error) {
	run, err := dataset.Read(dir)
	if err != nil {
		return nil, err
	}
	all := map[rollout.TreeID]Outcome{}
	// The lists spare a restart the rows of the run. They lack what a reverse curriculum needs, and a run of an earlier
	// release has none.
	hasStarts := slices.ContainsFunc(ss, func(s *Source) bool { return s.Plan.Config.Tasks.Start.On() })
	if listed, ok := run.Outcomes(); ok && !hasStarts {
		for tree, text := range listed {
			var o Outcome
			if err := json.Unmarshal(text, &o); err != nil {
				return nil, fmt.Errorf("read the outcome of tree %s: %w", tree, err)
			}
			all[tree] = o
		}
		return all, nil
	}
	var last *dataset.Sample
	for s, err := range run.Samples() {
		if err != nil {
			return nil, fmt.Errorf("read the outcomes of the earlier groups: %w", err)
		}
		if isStopped() {
			return nil, errStopped
		}
		if last != nil && last.TreeID != s.TreeID {
			o := all[last.TreeID]
			o.Start = o.Start.Complete(ss.startOf(last.Info.Task.Source))
			all[last.TreeID] = o
		}
		all[s.TreeID] = outcomeWithRow(all[s.TreeID], s, ss.startOf(s.Info.Task.Source))
		last = s
	}
	return all, nil
}
