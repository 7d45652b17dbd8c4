package jobs

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/cmd/internal/job"
	"focus/internal/batch/rundir"
	"focus/internal/fault/notice"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
	"focus/search"
)

// rootWeightsIn returns the different weights that the first turns of a tree add up to.
func rootWeightsIn(t *testing.T, dir string) []int {
	sums := map[rollout.TreeID]float32{}
	for _, row := range samplesIn(t, dir) {
		first := slices.Index(row.SampledMask, 1)
		if row.Valid && row.Row == 0 && row.LossMask[first] == 1 {
			sums[row.TreeID] += row.Weights[first]
		}
	}
	seen := map[int]bool{}
	for _, sum := range sums {
		seen[int(sum+0.5)] = true
	}
	return slices.Sorted(maps.Keys(seen))
}

// walkWith plays a walk with some keys. code is the file own.py, if the keys name it.
func walkWith(t *testing.T, keys, code string) job.Summary {
	w := newWalker(t, "env: walk, warnings: {env-reward-unused: ignore}, python: {workers: 1}, "+keys)
	if code != "" {
		slowtest.Mark(t)
		slowtest.NeedPython(t)
		w.write("own.py", code)
	}
	sum, err := w.run(t.Context(), newDir(t))
	require.NoError(t, err)
	require.Zero(t, sum.Failed, sum.First.Failure)
	return sum
}

// No walk ends early, so the rows themselves say what the planned size is.
func TestAFullTreeWeighsAsMuchAsItsRollouts(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{
		"kind: pairs, steps: 2", "kind: spo-tree, widths: [2, 3]", "kind: spo-tree, widths: [3, 3], budget: {leaves: 6}",
		"kind: tree-grpo, keep: 0", "kind: tree-grpo, keep: 2", "kind: tree-grpo, keep: 9, rounds: 2", "kind: treerl, chains: 2, rounds: 2",
		"kind: arpo, size: 5, roots: 2", "kind: vineppo, chains: 3, probes: 1", "kind: beam, keep: 2, children: 6",
		"kind: beam, keep: 2, children: 6, depth: 2", "kind: best-first, size: 3", "kind: puct, simulations: 5",
		"kind: value-refinement, leaves: 6", "kind: value-refinement, leaves: 6, probes: true",
	} {
		sum := walkWith(t, "search: {"+keys+"}", "")
		require.Equal(t, []int{int(samplesIn(t, sum.Dir)[0].TrainedRollouts)}, rootWeightsIn(t, sum.Dir), keys)
		require.Empty(t, textsOfCode(sum, notice.TreeSize), keys)
	}
}

// The walks end before the fork, so each tree has 3 of its 6 planned rollouts.
const pairsThatEndEarly = "search: {kind: pairs, roots: 3, steps: 5}"

func TestARunKeepsTheWeightThatItBeganWith(t *testing.T) {
	t.Parallel()
	w := newWalker(t, "env: walk, "+pairsThatEndEarly)
	first, err := w.run(t.Context(), newDir(t))
	require.NoError(t, err)
	require.Equal(t, []int{6}, rootWeightsIn(t, first.Dir))
	require.Contains(t, textsOfCode(first, notice.TreeUnbranched), "Lower search.steps")
	require.Empty(t, textsOfCode(first, notice.TreeSize))
	about, err := rundir.Read(first.Dir)
	require.NoError(t, err)
	require.Equal(t, map[string]rundir.RootWeight{"": {Planned: 6}}, about.RootWeights)

	// A weight that the run has not stored is computed.
	for want, stored := range map[int]map[string]rundir.RootWeight{9: {"": {Planned: 9}}, 6: nil} {
		killed := t.TempDir()
		about.RootWeights = stored
		require.NoError(t, about.Write(nil, killed))
		_, err = w.run(t.Context(), killed)
		require.NoError(t, err)
		require.Equal(t, []int{want}, rootWeightsIn(t, killed))

		plan, err := job.Load(w.registry(), w.file, nil)
		require.NoError(t, err)
		reusing, err := plan.Run(t.Context(), job.Options{Out: newDir(t), Reuse: killed})
		require.NoError(t, err)
		require.Equal(t, []int{6}, rootWeightsIn(t, reusing.Dir))
	}
}

func TestABuiltInSearchThatIsFarTooLargeGetsItsFactor(t *testing.T) {
	t.Parallel()
	sum := walkWith(t, "search: {kind: spo-tree, widths: [2, 2, 3], segment: 2}", "")
	requireWarning(t, sum, notice.TreeSize, "12 planned .* the mean is 4. .* 3 times")
}

func TestSingleRepliesWeighAsInAGroup(t *testing.T) {
	t.Parallel()
	w := newWalker(t, "reward: exact, agent: {max_steps: 16}, "+pairsThatEndEarly)
	for want, context := range map[int]string{3: "append_only", 6: "{kind: segments, tokens: 1}"} {
		sum, err := w.run(t.Context(), newDir(t), "context="+context)
		require.NoError(t, err)
		require.Equal(t, []int{want}, rootWeightsIn(t, sum.Dir))
	}
}

func TestASearchWithoutSharedTurnsKeepsTheWeight1(t *testing.T) {
	t.Parallel()
	const skipFirst = "def advantages(rollouts):\n    return [None] + [r.reward for r in rollouts[1:]]\n"
	for keys, code := range map[string]string{
		"search: {kind: vineppo, chains: 4, probes: 1, pilot: 2}":                     "",
		"search: spo-tree, agent: {max_steps: 1, final_answer: false}, reward: exact": "",
		"search: own.py, credit: own.py":                                              forkAfter("0", "pass") + skipFirst,
	} {
		t.Run(keys, func(t *testing.T) {
			weights := map[float32]bool{}
			for _, row := range samplesIn(t, walkWith(t, keys, code).Dir) {
				if row.Valid {
					weights[slices.Max(row.Weights)] = true
				}
			}
			require.Equal(t, map[float32]bool{1: true}, weights)
		})
	}
}

// forkAfter is a search in Python with two starts of some steps, and with a call for each of them.
func forkAfter(steps, call string) string {
	return "async def search(t):\n    for path in await t.expand([t.root] * 2, steps=" + steps + "):\n        " + call + "\n"
}

func TestTheSizeOfASearchInPython(t *testing.T) {
	t.Parallel()
	const three = "await t.expand([path[-1]] * 3)"
	const besides = "; await t.expand(path[-1:], train=False); await t.expand(path[-1:], apart=True); await t.expand(path[-1:], begin=' ')"
	for name, c := range map[string]struct {
		code   string
		weight int
		warns  string
	}{
		"fixed":                     {forkAfter("2", three), 6, ""},
		"with other branches":       {forkAfter("2", three+besides), 6, ""},
		"declared":                  {forkAfter("2", three) + "planned_rollouts = 300", 300, ""},
		"smaller in some trees":     {forkAfter("2", "await t.expand([path[-1]] * (1 if path[0].text == 'W' else 3))"), 6, ""},
		"a fork after the end":      {forkAfter("7", three), 6, "weighs 3 times .* `planned_rollouts = 2`"},
		"only real turns fork":      {forkAfter("2", "await t.expand([path[-1]] * (3 if len(path[0].text) == 1 else 1))"), 2, "weighs 0.333 times .* `planned_rollouts = 6`"},
		"fails on made-up turns":    {forkAfter("2", "'RW'.index(path[0].text); "+three), 2, "`planned_rollouts = 6`"},
		"made-up forks at the root": {forkAfter("0", "await t.expand([path[0] if len(path) == 4 else t.root])"), 4, ""},
		"a group of another size":   {forkAfter("0", "await t.expand([t.root] * (len(path) == 4))"), 2, "`planned_rollouts = 4`"},
		"fails in its first round":  {"async def search(t):\n    for _ in range(2):\n        [path] = await t.expand([t.root], steps=1)\n        await t.expand(path * 'xRW'.index(path[0].text))\n", 1, "planned_rollouts"},
	} {
		t.Run(name, func(t *testing.T) {
			sum := walkWith(t, "agent: {max_steps: 12}, search: own.py", c.code)
			require.Equal(t, []int{c.weight}, rootWeightsIn(t, sum.Dir))
			requireWarning(t, sum, notice.TreeSize, c.warns)
		})
	}
}

func TestAWrongDeclarationOfTheSizeIsRefused(t *testing.T) {
	t.Parallel()
	s := newSearcher(t, "search")
	for _, value := range []string{"0", "True", "2.5", "'6'", "10**9"} {
		s.write("searches.py", forkAfter("0", "pass")+"planned_rollouts = "+value)
		_, err := s.try()
		require.ErrorContains(t, err, "must be a whole number from 1 to 65536", value)
	}
}

// needsRealTurns panics at a made-up turn.
type needsRealTurns struct{ search.RandomNodes }

func (a needsRealTurns) Open(v *search.View) search.Selector {
	_ = v.Tree().Node(1).State.Last().Sampled()[0]
	return a.RandomNodes.Open(v)
}

func TestTheSizeOfASearchInGo(t *testing.T) {
	t.Parallel()
	levels := []search.Pass{{Allocator: search.Levels{Widths: []int{2, 3}, Segment: 1}}}
	panics := []search.Pass{levels[0], {Allocator: needsRealTurns{search.RandomNodes{PerTree: 1}}}}
	pruned := search.TreeGRPO{Trees: 2, Nodes: 2, Rounds: 1, Keep: 2}.Strategy()
	pruned.PlannedRollouts = 0
	for name, c := range map[string]struct {
		strategy search.Strategy
		weight   int
		warns    string
	}{
		"counted":          {search.Strategy{Passes: levels}, 6, ""},
		"pruned":           {pruned, 4, ""},
		"declared":         {search.Strategy{Passes: levels, PlannedRollouts: 9}, 9, ""},
		"known in advance": {search.Strategy{Passes: panics, Rollouts: 8}, 8, ""},
		"counted in part":  {search.Strategy{Passes: panics}, 6, "PlannedRollouts of the strategy to 8"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWalker(t, "env: walk, search: own")
			r := w.registry()
			c.strategy.Name = "own"
			cmd.RegisterStrategy(r, "own", "", func(none) (search.Strategy, error) { return c.strategy, nil })
			plan, err := job.Load(r, w.file, nil)
			require.NoError(t, err)
			sum, err := plan.Run(t.Context(), job.Options{Out: newDir(t)})
			require.NoError(t, err)
			require.Equal(t, []int{c.weight}, rootWeightsIn(t, sum.Dir))
			requireWarning(t, sum, notice.TreeSize, c.warns)
		})
	}
}
