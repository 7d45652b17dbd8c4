package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/method"
	"focus/env"
	"focus/internal/batch/engine"
	"focus/internal/batch/rundir"
	"focus/search"
	"focus/search/credit"
)

// algorithmOf builds the search, the estimator and the value model of a plan.
func algorithmOf(t *testing.T, p *Plan) *Algorithm {
	t.Helper()
	a := &Algorithm{}
	for _, err := range a.build(p, &Deps{}, &method.Job{}) {
		require.NoError(t, err)
	}
	return a
}

// branching returns a strategy that forks in the middle of rollouts.
func branching() search.Strategy { return search.TreeGRPO{Trees: 2, Nodes: 6, Rounds: 1}.Strategy() }

func TestAnAlgorithmTellsTheOtherKindsWhetherItBranches(t *testing.T) {
	for section, want := range map[string]bool{"{kind: group, size: 4}": false, "{kind: tree-grpo}": true} {
		p, err := Parse(withEnv(guess, stubEnv{}), "job.yaml", []byte(job), []string{"search=" + section})
		require.NoError(t, err)
		var d Deps
		require.Equal(t, []error{nil, nil, nil}, new(Algorithm).build(p, &d, &method.Job{}), section)
		require.Equal(t, want, d.Branches, section)
	}
}

func TestARootKeepsTheWeightThatTheRunHasStored(t *testing.T) {
	p := parsed(t)
	a, s := algorithmOf(t, p), sourcesOf(p)[0]
	require.Equal(t, engine.RootWeight{Planned: credit.FirstRollouts}, a.rootWeight(t.Context(), s, nil))
	stored := map[string]rundir.RootWeight{"": {Planned: 7}}
	require.Equal(t, engine.RootWeight{Planned: 7}, a.rootWeight(t.Context(), s, stored))
}

func TestATreeOfSingleRepliesForksOnlyAtItsRoot(t *testing.T) {
	a := &Algorithm{Strategy: branching()}
	sources := sourcesOf(parsed(t, twoSources))
	sources[0].Env = stubEnv{can: env.Abilities{OneMove: true}}
	require.True(t, a.forksOnlyAtRoot(sources[0]))
	require.False(t, a.allForkOnlyAtRoot(sources))
}
