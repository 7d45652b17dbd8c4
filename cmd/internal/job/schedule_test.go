package job

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
	"focus/search"
)

// scheduleOf returns the schedule of the test job with overrides, for groups of two.
func scheduleOf(t *testing.T, set ...string) *Schedule {
	t.Helper()
	p := parsed(t, set...)
	sc, err := newSchedule(p, sourcesOf(p), &Algorithm{Strategy: search.Strategy{Rollouts: 2}})
	require.NoError(t, err)
	return sc
}

func scheduledIDs(t *testing.T, sc *Schedule) (ids []rollout.TaskID) {
	t.Helper()
	for task, err := range sc.Tasks() {
		require.NoError(t, err)
		ids = append(ids, task.ID)
	}
	return ids
}

func TestAScheduleRepeatsItsTasksInEachEpoch(t *testing.T) {
	sc := scheduleOf(t, "tasks={count: 2, epochs: 2}")
	require.Equal(t, []rollout.TaskID{"0", "1", "0", "1"}, scheduledIDs(t, sc))
	require.Equal(t, 8, sc.mostRollouts())
}

func TestAScheduleRefusesTooManyTasks(t *testing.T) {
	p := parsed(t, "tasks={count: 2, epochs: 30000000}")
	_, err := newSchedule(p, sourcesOf(p), &Algorithm{})
	require.ErrorContains(t, err, "all sources and epochs have 60000000 tasks")
}

func TestALimitedScheduleTriesEverySource(t *testing.T) {
	sc := scheduleOf(t, "mix=[{name: a, weight: 99, tasks: {count: 4}}, {name: b, weight: 1, tasks: {count: 2}}]")
	sc.limit(2)
	require.ElementsMatch(t, []rollout.TaskID{"a0", "b0"}, scheduledIDs(t, sc))
}

func TestAScheduleNamesTheTasksThatAMixtureDoesNotReach(t *testing.T) {
	sc := scheduleOf(t, "tasks.count=0", "mix=[{name: a, weight: 1, tasks: {count: 9}}, {name: b, weight: 1, tasks: {count: 2}}]")
	require.Contains(t, sc.unreachedTasksWarning(), "of the 9 tasks of a")
	require.Empty(t, scheduleOf(t, "tasks.count=0", twoSources).unreachedTasksWarning())
}

// A trainer plays the tasks again and again, and can bring its own.
func TestTheTasksOfATrainerDoNotLimitItsPythonWorkers(t *testing.T) {
	sc := &Schedule{plan: &Plan{Mode: Trainer{}}, Planned: 1, algorithm: &Algorithm{Strategy: search.Strategy{Rollouts: 2}}}
	require.Zero(t, sc.mostRollouts())
}
