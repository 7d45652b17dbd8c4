package training

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/rundir"
	"focus/policy/scripted"
	"focus/rollout"
)

// rowsOf returns one row for each number. Different numbers give different tasks.
func rowsOf(numbers ...int) (rows []json.RawMessage) {
	for _, n := range numbers {
		rows = append(rows, fmt.Appendf(nil, `{"prompt": "What is %d+0?", "expression": "%[1]d+0", "answer": %[1]d}`, n))
	}
	return rows
}

type played struct {
	*Batch
	err error
}

// openCall begins a call across updates, and returns when all that it does is waiting.
func openCall(ctx context.Context, s *Session, numbers ...int) <-chan played {
	result := make(chan played, 1)
	go func() {
		b, err := s.PlayAcrossUpdates(ctx, "", rowsOf(numbers...), 0)
		result <- played{b, err}
	}()
	synctest.Wait()
	return result
}

func versionsOf(t *testing.T, p played) []int {
	t.Helper()
	require.NoError(t, p.err)
	versions := new(delivered).add(t, p.Batch)
	slices.Sort(versions)
	return slices.Compact(versions)
}

func TestGroupsGoOnAcrossAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, dir := newModel(), t.TempDir()
		s, _ := start(t, m, dir, 0)
		before := openCall(t.Context(), s, 1, 2, 3, 4, 5, 6)
		require.NoError(t, s.Pause(t.Context()))
		replies := m.replies.Load()
		during := openCall(t.Context(), s, 7)
		require.Empty(t, before, "the pause has waited for the call")
		require.Empty(t, during)
		require.Equal(t, replies, m.replies.Load())
		require.NoError(t, s.Resume(Moved{Version: "1"}))

		old, fresh := <-before, <-during
		require.Equal(t, []int{0, 1}, versionsOf(t, old))
		require.Equal(t, 1.0, old.Metrics["staleness/mean"])
		require.Equal(t, []int{1}, versionsOf(t, fresh))
		require.Zero(t, fresh.Metrics["staleness/max"])
		recorded, err := rundir.ReadTraining(dir, rundir.Training{})
		require.NoError(t, err)
		require.Empty(t, recorded.Steps, "only the trainer knows its steps")
		require.Empty(t, s.calls)
	})
}

func TestAFailedGroupAcrossUpdatesDoesNotWaitForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{Policy: scripted.New(func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
			if strings.Contains(c.Text(), "7+0") {
				return nil, errors.New("this task is broken")
			}
			<-ctx.Done()
			return nil, ctx.Err()
		})}
		s, _ := start(t, m, t.TempDir(), 0, "run.retries=-1")
		open := openCall(t.Context(), s, 1)
		failed := openCall(t.Context(), s, 7)
		require.Empty(t, open)
		require.Len(t, failed, 1)
		got := <-failed
		require.NoError(t, got.err)
		require.Equal(t, 2.0, got.Metrics["rollouts_failed"])
	})
}

func TestAnUpdateDoesNotWaitForGroupsAcrossUpdates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, newModel(), t.TempDir(), 0)
		call := openCall(t.Context(), s, 1, 2, 3, 4, 5, 6)
		require.NoError(t, s.UpdateWeights(t.Context(), "checkpoint", "1"))
		require.Empty(t, call)
		require.Contains(t, versionsOf(t, <-call), 1)
	})
}

func TestWhatEndsGroupsAcrossUpdates(t *testing.T) {
	failedPause := func(version rollout.PolicyVersion) func(*testing.T, *Session, *model) {
		return func(t *testing.T, s *Session, _ *model) {
			require.NoError(t, s.Pause(t.Context()))
			waiting := openCall(t.Context(), s, 100)
			require.NoError(t, s.Resume(Moved{Version: version, Failed: true}))
			require.ErrorIs(t, (<-waiting).err, errUnknown)
		}
	}
	failedUpdate := func(t *testing.T, s *Session, m *model) {
		m.failure = errors.New("half of the weights")
		require.Error(t, s.UpdateWeights(t.Context(), "checkpoint", "1"))
		require.ErrorIs(t, (<-openCall(t.Context(), s, 100)).err, errUnknown)
	}
	rollback := func(t *testing.T, s *Session, _ *model) {
		state, err := s.State()
		require.NoError(t, err)
		require.NoError(t, s.Restore(t.Context(), state))
	}
	for name, c := range map[string]struct {
		event func(*testing.T, *Session, *model)
		want  error
	}{
		"a failed pause": {failedPause("1"), errUnknown}, "a failed pause without a version": {failedPause(""), errUnknown},
		"a failed update": {failedUpdate, errUnknown}, "a rollback": {rollback, errRolledBack},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModel()
				s, _ := start(t, m, t.TempDir(), 0, "run.concurrency=8") // most groups have not begun
				var calls []<-chan played
				for i := range 8 {
					calls = append(calls, openCall(t.Context(), s, 4*i, 4*i+1, 4*i+2, 4*i+3))
				}
				c.event(t, s, m)
				for _, call := range calls {
					require.ErrorIs(t, (<-call).err, c.want)
				}
				require.NoError(t, s.Pause(t.Context()))
				require.NoError(t, s.Resume(Moved{Version: "2"}))
				require.Equal(t, []int{2}, versionsOf(t, <-openCall(t.Context(), s, 0)))
			})
		})
	}
}

func TestCallsAcrossUpdatesEndDuringAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, end := start(t, newModel(), t.TempDir(), 0)
		ctx, cancel := context.WithCancel(t.Context())
		cancelled, kept := openCall(ctx, s, 1, 2, 3), openCall(t.Context(), s, 4, 5, 6, 7, 8, 9)
		require.NoError(t, s.Pause(t.Context()))
		cancelledLater, keptLater := openCall(ctx, s, 10), openCall(t.Context(), s, 11)
		cancel()
		require.ErrorIs(t, (<-cancelled).err, context.Canceled)
		require.ErrorIs(t, (<-cancelledLater).err, context.Canceled)
		end()
		require.ErrorIs(t, (<-kept).err, ErrEnded)
		require.ErrorIs(t, (<-keptLater).err, ErrEnded)
		require.Empty(t, s.calls)
		require.Zero(t, s.asked.Load())
	})
}

func TestTheOrderOfCallsAcrossUpdatesChangesNoTree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		treesAt := func(firstVersion int, order ...int) map[string]string {
			s, _ := startWith(t, Config{Version: versionOf(firstVersion)}, newModel(), t.TempDir())
			trees, draws := map[string]string{}, map[int]int{}
			for _, n := range order {
				p := <-openCall(t.Context(), s, n)
				require.NoError(t, p.err)
				draws[n]++
				trees[string(p.Taken[0])] = strconv.Itoa(n) + "/" + strconv.Itoa(draws[n])
			}
			return trees
		}
		first := treesAt(0, 1, 2, 1, 3)
		require.Len(t, first, 4, "a task that comes again gets new seeds")
		require.Equal(t, first, treesAt(0, 3, 1, 1, 2))
		for tree := range treesAt(5, 1, 2, 1, 3) {
			require.NotContains(t, first, tree, "a restarted training gets new seeds")
		}
	})
}

func TestMovingStartsAreRefusedAcrossUpdates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := start(t, newModel(), t.TempDir(), 0, "tasks.start.own=true")
		require.ErrorContains(t, (<-openCall(t.Context(), s, 1)).err, "remove tasks.start")
	})
}
