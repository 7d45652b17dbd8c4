package engine_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"focus/env/reward"
	"focus/internal/batch/engine"
	"focus/internal/fault/blame"
	"focus/internal/fault/throttle"
	"focus/search/credit"
)

func TestAllWorkIsRetriedByOneRule(t *testing.T) {
	plays := map[string]func(errs []error) *job{
		"rollout": func(errs []error) *job { return play(t, tree{failing(won, errs...)}) },
		"search":  func(errs []error) *job { return play(t, tree{won}, searchedBy(ownSearch{errs: errs})) },
		"credit":  func(errs []error) *job { return play(t, tree{won}, ownCredit([][]*float64{{new(0.0)}}, errs...)) },
		"reward": func(errs []error) *job {
			return play(t, tree{won}, scoredBy(1, func([]reward.Sample) []reward.Score {
				if len(errs) == 0 {
					return []reward.Score{value(1)}
				}
				f := blame.Failure(blame.Of(errs[0]), "test", errs[0])
				errs = errs[1:]
				return []reward.Score{{Failure: f}}
			}))
		},
	}
	for _, c := range []struct {
		name     string
		errs     []error
		recovers bool
	}{
		{"neighbours use no retry", []error{errNeighbour, errNeighbour, errOutage}, true},
		{"neighbours fail without end", slices.Repeat([]error{errNeighbour}, throttle.MaxFreeRetries+2), false},
		{"a server comes back", slices.Repeat([]error{blame.Mark(blame.Gone, errBug)}, 3), true},
		{"more outages than retries", []error{errOutage, errOutage}, false},
		{"a refusal", []error{errRefused}, false},
	} {
		for work, played := range plays {
			got := played(c.errs).drawRows()
			assert.Equal(t, c.recovers, slices.Equal(got, rows{"1: +0"}), "%s, %s: %v", work, c.name, got)
		}
	}
}

func TestAnErrorOfAnEstimatorOfNumbersEndsTheRun(t *testing.T) {
	j := play(t, tree{won}, func(j *job) {
		j.config.Estimator.Credit = engine.CreditOf(func(credit.Tree) (*credit.Credit, error) { return nil, errBug })
	})
	assert.ErrorIs(t, j.err, errBug)
	assert.Empty(t, j.drawRows())
}
