package jobs

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"focus/agent"
	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

const (
	foldsSummarize = repository + "/examples/folds/summarize.yaml"
	foldsPrefix    = repository + "/examples/folds/prefix-summary.yaml"
)

// In both examples most rollouts fold their context, and use the notes.
func TestFoldExamples(t *testing.T) {
	slowtest.Mark(t)
	for _, file := range []string{foldsSummarize, foldsPrefix} {
		t.Run(file, func(t *testing.T) {
			dir := newDir(t)
			sum := ran(t, file, "--out", dir, "--set", "tasks.count=2", "--set", "search.size=2")
			require.Equal(t, 4, sum.Finished)
			require.Positive(t, sum.Notes.Count)
			require.NotContains(t, codesOf(sum.Notices), "fold-bad")
			unusable := sum.Stops[rollout.StopFoldFailed] + sum.Stops[rollout.StopFoldStuck] + sum.Stops[rollout.StopContextFull]
			require.Less(t, unusable, sum.Finished/2, "%v", sum.Stops)
			run, err := dataset.Read(dir)
			require.NoError(t, err)
			folded := map[rollout.RolloutID]bool{}
			for s, err := range run.Samples() {
				require.NoError(t, err)
				for _, turn := range s.Info.Turns {
					if turn.Fold != nil && turn.Fold.Accepted {
						folded[s.RolloutID] = true
					}
				}
			}
			require.Greater(t, len(folded), sum.Finished/2, "rollouts with an accepted fold")
		})
	}
}

// Without a context manager the same tasks exceed the window.
func TestFoldExamplesOverflowWithoutAManager(t *testing.T) {
	slowtest.Mark(t)
	sum := ran(t, foldsSummarize, "--out", newDir(t), "--set", slowtest.Size(t, "tasks.count=1", "tasks.count=2"), "--set", slowtest.Size(t, "search.size=1", "search.size=2"), "--set", "context=append_only")
	require.Greater(t, sum.Stops[rollout.StopContextFull], sum.Finished/2, "%v", sum.Stops)
}

// The embedded model was trained to fold: it solves at least one in five of the rollouts
// that folded. The notes are shorter than in the example, and each is followed by a fold.
func TestFoldedRolloutsSucceed(t *testing.T) {
	slowtest.Mark(t)
	plan, err := job.Load(cmd.Builtin(), foldsSummarize, []string{
		"tasks.count=64", "env.min_hops=2", "env.max_hops=2", "env.filler=12", "context.trigger.max=320",
	})
	require.NoError(t, err)
	live, err := plan.Open(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, live.Close()) }()
	folded, solved := 0, 0
	for _, s := range played(t, live) {
		if s.Folds() == 0 {
			continue
		}
		folded++
		if reward, ok := s.Reward(); ok && reward == 1 {
			solved++
		}
	}
	require.Greater(t, folded, 48, "the notes do not fit")
	require.GreaterOrEqual(t, 5*solved, folded, "%d of %d folded rollouts are solved", solved, folded)
	t.Logf("%d of %d folded rollouts are solved", solved, folded)
}

// played plays each task of a job once and returns the last states.
func played(t *testing.T, live *job.Live) []rollout.State {
	ends := make([]rollout.State, live.Schedule.Planned)
	group, ctx := errgroup.WithContext(t.Context())
	for i, task := range tasksOf(t, live) {
		group.Go(func() error {
			path, err := live.Sources[0].Player.Play(ctx, agent.Expansion{Task: task})
			ends[i] = path[len(path)-1].State
			return err
		})
	}
	require.NoError(t, group.Wait())
	return ends
}

func tasksOf(t *testing.T, l *job.Live) (all []rollout.Task) {
	for task, err := range l.Schedule.Tasks() {
		require.NoError(t, err)
		all = append(all, task)
	}
	return all
}
