package engine_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/fault/throttle"
	"focus/search"
)

// errDiverged makes a search give up its tree.
var errDiverged = errors.New("the code has chosen otherwise")

// ownSearch stands for the code of a user. It asks for one edge of a script in each round.
type ownSearch struct {
	*script
	edges tree
	// errs are its first answers after the first edge.
	errs                     []error
	mayRead, hasRead         bool
	hasPick, ended, diverged bool
}

func searchedBy(own ownSearch) setting {
	return func(j *job) {
		own.script = &j.script
		own.edges = slices.Clone(j.script.left)
		j.config.Strategy.Passes[0].Allocator = &own
	}
}

func (s *ownSearch) Open(*search.View) search.Selector {
	s.left = slices.Clone(s.edges)
	return s
}

func (s *ownSearch) Next() (search.Pick, bool) {
	if !s.hasPick {
		return search.Pick{}, false
	}
	s.hasPick = false
	return s.script.Next()
}

func (s *ownSearch) Plan(context.Context, engine.Access, int) (int, error) {
	if len(s.left) < len(s.edges) && len(s.errs) > 0 {
		err := s.errs[0]
		s.errs = s.errs[1:]
		s.diverged = errors.Is(err, errDiverged)
		return 0, err
	}
	s.ended = len(s.left) == 0
	s.hasPick = !s.ended
	return min(1, len(s.left)), nil
}

func (s *ownSearch) Waits() bool              { return !s.ended }
func (s *ownSearch) Diverged() bool           { return s.diverged }
func (s *ownSearch) ReadsRewards() bool       { return s.mayRead }
func (s *ownSearch) Hindsight() bool          { return false }
func (s *ownSearch) ReadOutcomes() bool       { return s.hasRead }
func (*ownSearch) LeftBehind() []*search.Node { return nil }
func (*ownSearch) Finish()                    {}
func (*ownSearch) Close()                     {}

func (*ownSearch) Written() (engine.Written, error) { return engine.Written{}, nil }

func TestASearchOfTheUserGivesItsWholeTreeOrNoRow(t *testing.T) {
	const free = throttle.MaxFreeRetries
	for _, c := range []struct {
		name  string
		errs  []error
		fails bool
	}{
		{"it works", nil, false},
		{"one failure", []error{errBug}, false},
		{"more failures than retries", []error{errBug, errBug}, true},
		{"a refusal would come again", []error{errRefused}, true},
		{"a neighbour uses no retry", []error{errNeighbour, errNeighbour, errBug}, false},
		{"neighbours fail without end", slices.Repeat([]error{errNeighbour}, free+2), true},
		{"a new tree uses no retry", []error{errDiverged, errDiverged, errBug}, false},
		{"a new tree gets no new retries", []error{errBug, errDiverged, errBug}, true},
		{"new trees without end", slices.Repeat([]error{errDiverged}, free+1), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := play(t, tree{won, lost}, searchedBy(ownSearch{errs: c.errs}))
			require.NoError(t, j.err)
			require.NoError(t, j.handedBack)
			if !c.fails {
				assert.Equal(t, rows{"1: +0.5", "0: -0.5"}, j.drawRows())
				return
			}
			assert.Empty(t, j.drawRows(), "the rollout before the failure is not trained")
			require.NotNil(t, j.failure)
			assert.Equal(t, "search", j.failure.Cause)
		})
	}
}

func TestASearchThatFailsInAnOutageIsPlayedAgain(t *testing.T) {
	cutOff := failing(root(reply, end(1)), errOutage, errOutage)
	for _, c := range []struct {
		name       string
		first      edge
		err        error
		with       settings
		handedBack error
	}{
		{"its own outage", won, errOutage, nil, errOutage},
		{"that of a rollout", cutOff, errBug, nil, errOutage},
		{"outages are not waited for", cutOff, errBug, settings{neverWait}, nil},
		{"a rollout has met a bug", failing(root(reply, end(1)), errBug, errBug), errBug, nil, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			j := play(t, tree{c.first, lost}, append(c.with, searchedBy(ownSearch{errs: []error{c.err, c.err}}))...)
			assert.ErrorIs(t, j.handedBack, c.handedBack)
			assert.Empty(t, j.drawRows())
		})
	}
}

func TestRowsAreOutcomeAdaptiveOnlyIfTheSearchHasReadAnOutcome(t *testing.T) {
	counts := scoredBy(1, func(samples []reward.Sample) []reward.Score {
		return slices.Repeat([]reward.Score{value(float64(len(samples)))}, len(samples))
	})
	for _, c := range []struct {
		name           string
		search         ownSearch
		scoredTogether float64
	}{
		{"it cannot read rewards", ownSearch{}, 2},
		{"it could have", ownSearch{mayRead: true}, 1},
		{"it has", ownSearch{mayRead: true, hasRead: true}, 1},
	} {
		row := play(t, tree{won, lost}, counts, searchedBy(c.search)).rows.Samples[0]
		assert.Equal(t, c.search.hasRead, row.OutcomeAdaptive, c.name)
		assert.Equal(t, &c.scoredTogether, row.Reward, c.name)
	}
}
