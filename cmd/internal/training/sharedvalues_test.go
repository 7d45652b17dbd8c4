package training

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/dataset"
	"focus/internal/batch/shared"
	"focus/internal/config"
	"focus/search"
)

// diary is a search that adds to a shared number which forgets, so that the number shows the order of the groups. It
// notes what it has seen.
type diary struct {
	mu   sync.Mutex
	seen map[int]float64
}

// trail is the number after the groups of some tasks.
func trail(tasks ...int) (value float64) {
	for _, task := range tasks {
		value = float64(0.01*value) + float64(task+1)
	}
	return value
}

// search fails for task 9. It leaves task 2 with only a probe, so that no batch takes its group.
func (d *diary) search(_ context.Context, t *search.FuncTree) error {
	task := t.Task.Index
	d.mu.Lock()
	d.seen[task] = t.Shared["trail"]
	d.mu.Unlock()
	t.AddShared("trail", float64(task+1), 0.01)
	if task == 9 {
		return errors.New("broken")
	}
	_, err := t.Expand(search.Fork{From: t.Root.Times(2), Probe: task == 2})
	return err
}

// require checks that exactly these tasks were played since the last call, and what they have seen.
func (d *diary) require(t *testing.T, want float64, tasks ...int) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	require.Equal(t, tasks, slices.Sorted(maps.Keys(d.seen)))
	for task, got := range d.seen {
		require.Equal(t, want, got, "task %d", task)
	}
	clear(d.seen)
}

func (d *diary) plan(t *testing.T) *job.Plan {
	d.seen = map[int]float64{}
	r := registry(newModel())
	config.Register(&r.Strategies, "diary", "", func(job.Deps, struct{}) (search.Strategy, error) {
		return search.Func{Run: d.search, UsesShared: true, PlannedRollouts: 2}.Strategy(), nil
	})
	p, err := job.Parse(r, "job.yaml", []byte("{tasks: {count: 24}, env: calculator, policy: model, search: diary, warnings: {method-broke: show}}"), nil)
	require.NoError(t, err)
	return p
}

func TestABatchSeesTheAdditionsOfTheEarlierOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		s, _ := startPlan(t, Config{Version: "0"}, d.plan(t), t.TempDir())
		take(t, s, 3)
		d.require(t, 0, 0, 1, 2, 3)
		state, err := s.State()
		require.NoError(t, err)
		saved, err := json.Marshal(state)
		require.NoError(t, err)

		take(t, s, 2).Lost()
		d.require(t, trail(0, 1, 2, 3), 4, 5)
		take(t, s, 4)
		d.require(t, trail(0, 1, 2, 3), 4, 5, 6, 7)
		require.NoError(t, s.UpdateWeights(t.Context(), "weights", "1"))
		take(t, s, 2)
		d.require(t, trail(0, 1, 2, 3, 4, 5, 6, 7), 8, 9, 10)
		take(t, s, 1)
		d.require(t, trail(0, 1, 2, 3, 4, 5, 6, 7, 8, 10), 11)

		state = State{}
		require.NoError(t, json.Unmarshal(saved, &state))
		require.NoError(t, s.Restore(t.Context(), state))
		require.NoError(t, s.UpdateWeights(t.Context(), "weights", "0"))
		take(t, s, 1)
		d.require(t, trail(0, 1, 2, 3), 4)
	})
}

func TestSharedNumbersAreRefusedAheadOfTheirBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d diary
		p := d.plan(t)
		p.Mode = job.Trainer{Driver: New(Config{MaxStaleness: 1})}
		_, err := p.Run(t.Context(), job.Options{Out: t.TempDir()})
		require.ErrorContains(t, err, "set max_staleness to 0")

		s, _ := startPlan(t, Config{}, d.plan(t), t.TempDir())
		_, err = s.PlayAcrossUpdates(t.Context(), "", []json.RawMessage{[]byte("{}")}, 0)
		require.ErrorContains(t, err, "the search has a memory")
	})
}

// finishedGroup is the group of a task that [diary] has played.
func finishedGroup(v *sharedValues, task int) *group {
	g := &group{shared: v.visit(v.visible), result: &result{}}
	g.result.outcome.Additions = []dataset.SharedAddition{{Name: "trail", Amount: float64(task + 1), Keep: 0.01}}
	return g
}

// Even tasks belong to one source, and odd tasks to another. The first round has only one of them.
func TestTheOrderOfTheCallsForSeveralSourcesChangesNothing(t *testing.T) {
	for _, arrival := range [][]int{{0, 1, 2, 3, 4}, {0, 2, 1, 4, 3}} {
		s := &schedule{}
		seen := map[int]float64{}
		play := func(task int) {
			source := fmt.Sprint("source ", task%2)
			seen[task] = s.shared.beginBatch(source)["trail"]
			g := finishedGroup(&s.shared, task)
			g.call = &call{}
			g.task.Source = source
			s.shared.deliver([]*group{g})
		}
		for _, task := range arrival {
			play(task)
		}
		s.update()
		play(5)
		require.Equal(t, map[int]float64{0: 0, 1: 0, 2: trail(0), 3: trail(1), 4: trail(0, 2), 5: trail(0, 2, 4, 1, 3)}, seen)
	}
}

func TestADroppedGroupCountsOnceAndWithTheNextBatch(t *testing.T) {
	var v sharedValues
	ofOtherSource := finishedGroup(&v, 7)
	ofOtherSource.Source = 1
	v.drop(finishedGroup(&v, 0))
	require.Equal(t, shared.Values{"trail": trail(0)}, v.saved())
	lose := v.deliver([]*group{finishedGroup(&v, 1)})
	lose()
	lose()
	v.beginBatch("")
	require.Empty(t, v.visible)
	v.deliver([]*group{ofOtherSource, finishedGroup(&v, 2)})
	v.beginBatch("")
	require.Equal(t, shared.Values{"trail": trail(0, 2, 7)}, v.visible)
}

func TestBatchesOfTheJobAndOfTheTrainerSeeEachOther(t *testing.T) {
	var v sharedValues
	ofTrainer := func(task int, source string) []*group {
		g := finishedGroup(&v, task)
		g.call = &call{}
		g.task.Source = source
		return []*group{g}
	}
	v.deliver(ofTrainer(0, "a"))
	lose := v.deliver(ofTrainer(9, "b"))
	lose()
	v.beginBatch("")
	require.Equal(t, trail(0), v.visible["trail"])

	early := finishedGroup(&v, 2)
	early.Source = 1
	late := finishedGroup(&v, 3)
	late.Source = 1
	v.deliver([]*group{late, early, finishedGroup(&v, 1)})
	require.Equal(t, trail(0, 1, 2, 3), v.beginBatch("a")["trail"])
}
