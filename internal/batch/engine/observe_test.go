package engine_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/batch/engine"
	"focus/internal/fault/notice"
	"focus/search/credit"
)

func unobserved(j *job) { j.config.Observer = nil }

func TestAnObserverChangesNoRow(t *testing.T) {
	edges := tree{root(reply), from(1, end(1)), from(1, end(0)), failing(won, errBug)}
	observed := play(t, edges)
	require.EqualValues(t, 1, observed.count.Retries)
	assert.Equal(t, observed.drawRows(), play(t, edges, unobserved).drawRows())
}

func TestABrokenEstimatorStopsARunUnlessAnObserverDecides(t *testing.T) {
	broken := func(j *job) {
		j.config.Estimator.Credit = func(context.Context, *engine.CreditCall, string, credit.Tree) (*credit.Credit, error) {
			return nil, errBug
		}
	}
	alone := play(t, tree{won, lost}, broken, unobserved)
	var fatal *notice.FatalError
	require.ErrorAs(t, alone.err, &fatal)
	assert.Equal(t, notice.CreditBroke, fatal.Warning.Code)
	assert.Empty(t, alone.rows.Samples)

	shown := notice.New(notice.Rules{notice.CreditBroke.Name: notice.Show})
	observed := play(t, tree{won, lost}, broken, func(j *job) { j.adviser.Warnings = shown })
	require.NoError(t, observed.err)
	assert.Len(t, observed.rows.Samples, 2)
	assert.True(t, shown.Has(notice.CreditBroke, ""))
}
