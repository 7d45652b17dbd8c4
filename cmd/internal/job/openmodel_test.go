package job

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/e2e/backendtest"
	"focus/internal/batch/rundir"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// scriptedModel returns an open scripted policy. Loading weights only sets its version.
func scriptedModel() *OpenModel {
	p := scripted.New(guess)
	m := &OpenModel{Policy: p, Can: p.Abilities()}
	backendtest.Override(&m.Can).LoadWeights = func(_ context.Context, _ string, v rollout.PolicyVersion) error {
		p.SetVersion(v)
		return nil
	}
	return m
}

// countingBinds is a policy that counts the calls of its ability Bind.
type countingBinds struct {
	policy.Policy
	calls int
}

func (p *countingBinds) Abilities() policy.Abilities {
	return policy.Abilities{Bind: func(context.Context) func() {
		p.calls++
		return func() {}
	}}
}

func TestABorrowedModelIsNotBound(t *testing.T) {
	p := &countingBinds{}
	(&OpenModel{Policy: p, borrowed: true}).bind(t.Context())()
	require.Zero(t, p.calls)
	(&OpenModel{Policy: p}).bind(t.Context())()
	require.Equal(t, 1, p.calls)
}

func TestAModelRestoresTheLastWeightsOfARun(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, rundir.Weights{Version: "step-3", Checkpoint: "checkpoints/3"}.Write(nil, dir))
	m := scriptedModel()
	require.False(t, m.hasLastWeights(dir))
	require.NoError(t, m.restoreWeights(t.Context(), dir))
	require.True(t, m.hasLastWeights(dir))
}

func TestAModelRecordsNewWeightsUnlessATrainerHasThem(t *testing.T) {
	for name, c := range map[string]struct{ driven, borrowed, records bool }{
		"a job of its own":                {records: true},
		"the job of a trainer":            {driven: true},
		"an evaluation during a training": {borrowed: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			m := scriptedModel()
			m.driven = c.driven
			m.borrowed = c.borrowed
			stop := m.followWeights(t.Context(), nil, dir)
			synctest.Wait()
			require.NoError(t, m.Can.Backend.LoadWeights(t.Context(), "", "step-1"))
			require.NoError(t, stop())
			require.Equal(t, c.records, m.hasLastWeights(dir), name)
		})
	}
}

func TestAModelWithoutArraysRefusesAJobThatAsksForThem(t *testing.T) {
	m := &OpenModel{}
	require.NoError(t, m.checkArrays(t.Context(), &Config{}))
	require.ErrorContains(t, m.checkArrays(t.Context(), &Config{Arrays: []string{"routed_experts"}}), "gives none")
}
