package job

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/env"
	"focus/internal/batch/rundir"
	"focus/internal/batch/tally"
	"focus/rollout"
)

// twoSources is the override that gives the test job a mixture of the sources a and b.
const twoSources = "mix=[{name: a, tasks: {count: 4}}, {name: b, tasks: {count: 2}}]"

// parsed returns the plan of the test job with overrides. Nothing is opened.
func parsed(t *testing.T, set ...string) *Plan {
	t.Helper()
	p, err := Parse(registry(guess), "job.yaml", []byte(job), set)
	require.NoError(t, err)
	return p
}

// stubEnv is an environment that has abilities and cannot be played.
type stubEnv struct {
	env.Env
	can env.Abilities
}

func (e stubEnv) Abilities() env.Abilities { return e.can }

// sourcesOf returns the sources of a plan, each with a stubEnv and tasks.count made-up tasks.
func sourcesOf(p *Plan) (all Sources) {
	for _, one := range p.Sources() {
		var tasks taskList
		for i := range one.Config.Tasks.Count {
			tasks = append(tasks, rollout.Task{ID: rollout.TaskID(fmt.Sprint(one.Source, i))})
		}
		all = append(all, &Source{Plan: one, Env: stubEnv{}, Tasks: tasks})
	}
	return all
}

func TestSourcesFindTheSourceOfATask(t *testing.T) {
	sources := sourcesOf(parsed(t, twoSources))
	require.Same(t, sources[1], sources.Of(rollout.Task{Source: "b"}))
}

func TestTheFingerprintOfSourcesChangesWithAnyTask(t *testing.T) {
	sources := sourcesOf(parsed(t, twoSources))
	before := sources.fingerprint()
	sources[1].Tasks.(taskList)[1].Truth = []byte("7")
	require.NotEqual(t, before, sources.fingerprint())
}

func TestEachSourceOfAMixtureHasItsOwnFolderOfSessions(t *testing.T) {
	var dirs []string
	leases := func(_ context.Context, dir string) error {
		dirs = append(dirs, dir)
		return nil
	}
	for _, sources := range []Sources{sourcesOf(parsed(t)), sourcesOf(parsed(t, twoSources))} {
		sources[len(sources)-1].Env = stubEnv{can: env.Abilities{Leases: leases}}
		require.NoError(t, sources.keepSessions(t.Context(), "out"))
	}
	require.Equal(t, []string{filepath.Join("out", rundir.SessionsName), filepath.Join("out", rundir.SessionsName, "1")}, dirs)
}

func TestOneSourceOnAServiceFixesTheConcurrency(t *testing.T) {
	p := parsed(t, twoSources, "run.concurrency=0")
	sources := sourcesOf(p)
	sources[0].Env = stubEnv{can: env.Abilities{Immutable: true}}
	require.Equal(t, tally.FixedByService, sources.fixedBy(p))
	sources[1].Env = sources[0].Env
	require.Empty(t, sources.fixedBy(p))
}

func TestTheStoredRootWeightsOfSourcesComeFirst(t *testing.T) {
	sources := sourcesOf(parsed(t, twoSources))
	sources[0].RootWeight.Planned = 4
	sources[1].RootWeight.Planned = 4
	stored := map[string]rundir.RootWeight{"b": {Planned: 7}}
	require.Equal(t, map[string]rundir.RootWeight{"a": {Planned: 4}, "b": {Planned: 7}}, sources.rootWeights(stored))
}
