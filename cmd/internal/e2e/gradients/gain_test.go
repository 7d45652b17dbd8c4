package gradients

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/cmd/internal/job/kinds"
	"focus/dataset"
	"focus/env"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/scripted"
)

var (
	poolTasks = flag.Int("tasks", 4000, "the number of tasks in each job of BenchmarkGain")
	firstSeed = flag.Int("seed", 1, "the seed of the first job of BenchmarkGain")
)

// groupSize is that of the groups with which BenchmarkGain compares.
const groupSize = 8

// rival is a method that is compared with groups.
type rival struct {
	name string
	setting
	// stops says that the method ends rollouts early, so that no tree of it contains a plain group.
	stops bool
}

// BenchmarkGain gives the noise times the tokens of groups of 8 with rloo, divided by that of a method. Above 1, the
// method wins. Each iteration is a job that begins with an empty memory. bench/gradients/README.md has the results.
func BenchmarkGain(b *testing.B) {
	for _, r := range []rival{{name: "planned_fork", setting: plannedFork(b, "")}, stopsWrongMoves(b)} {
		for _, f := range families() {
			if r.stops && !f.seen {
				continue
			}
			b.Run(r.name+"/"+f.name, func(b *testing.B) {
				var all []comparison
				worst := math.Inf(1)
				for seed := *firstSeed; b.Loop(); seed++ {
					ofJob := r.compare(b, f.pool(*poolTasks, seed), seed)
					ratio, _ := gain(ofJob, generated)
					worst = min(worst, ratio)
					all = append(all, ofJob...)
				}
				requireUnbiased(b, all)
				for name, cost := range map[string]func(effort) float64{"generated": generated, "trained": trained} {
					ratio, standardError := gain(all, cost)
					b.ReportMetric(ratio, name)
					b.ReportMetric(standardError, name+"-error")
				}
				b.ReportMetric(worst, "worst-job")
			})
		}
	}
}

// stopsWrongMoves is the roulette of the gallery, for which a rollout is lost once the environment has said so.
func stopsWrongMoves(t testing.TB) rival {
	const source = "\n\nasync def told(t):\n    await search(t, lost=lambda node: node.messages[-1]['content'] == %q)\n"
	code := readPage(t, "examples/methods/roulette.py") + fmt.Sprintf(source, wrongMove)
	return rival{name: "roulette", setting: inPython(groupSize, "told", code).with(rloo), stops: true}
}

func generated(e effort) float64 { return e.generated }

func trained(e effort) float64 { return e.trained }

// comparison is the result of one task.
type comparison struct {
	// group is exact, and method is measured.
	group, method effort
	// luck is the effort of the plain group within the tree, minus group. It is zero if the tree contains none.
	// Its mean is zero, so subtracting it from method removes only chance.
	luck effort
	// miss is the gradient of the rows minus the true one.
	miss gradient
}

// gain returns noise × cost of the groups over that of the method. Its error takes the tasks as independent.
func gain(tasks []comparison, cost func(effort) float64) (ratio, standardError float64) {
	var group, method effort
	for _, c := range tasks {
		group = group.plus(1/float64(len(tasks)), c.group)
		method = method.plus(1/float64(len(tasks)), c.method.plus(-1, c.luck))
	}
	relative := func(e, mean effort) float64 { return e.noise/mean.noise + cost(e)/cost(mean) }
	_, relativeError := meanOf(tasks, func(c comparison) float64 {
		return relative(c.group, group) - relative(c.method.plus(-1, c.luck), method)
	})
	ratio = group.noise * cost(group) / (method.noise * cost(method))
	return ratio, ratio * relativeError
}

// requireUnbiased checks that the gradients can be compared, and that the luck has the mean zero.
func requireUnbiased(t testing.TB, tasks []comparison) {
	isZero := func(name string, f func(comparison) float64) {
		mean, standardError := meanOf(tasks, f)
		require.InDelta(t, 0, mean, rounding+sigmas*standardError, name)
	}
	for choice := range tasks[0].miss {
		isZero("the bias of "+choice, func(c comparison) float64 { return c.miss[choice] })
	}
	isZero("the luck in the noise", func(c comparison) float64 { return c.luck.noise })
	isZero("the luck in generated turns", func(c comparison) float64 { return c.luck.generated })
	isZero("the luck in trained turns", func(c comparison) float64 { return c.luck.trained })
}

// compare plays each task of a pool once, in one job.
func (r rival) compare(t testing.TB, p pool, seed int) []comparison {
	trees := map[*poolTask]*treeRows{}
	for i := range p {
		trees[&p[i]] = &treeRows{gradient: gradient{}, trained: map[turnID]bool{}, firsts: map[int32]firstBranch{}}
	}
	for row, err := range r.playPool(t, p, seed).Samples() {
		require.NoError(t, err)
		task := p.task(row.TaskID)
		trees[task].add(row, task.notation, r.weight)
	}
	results := make([]comparison, len(p))
	for i := range p {
		tree, truth := trees[&p[i]], p[i].game.truth()
		c := comparison{group: p[i].game.exactGroup(groupSize), miss: gradient{}}
		c.method = effort{truth.squaredError(update{gradient: tree.gradient}), float64(p[i].replies.Load()), float64(len(tree.trained))}
		// The number of rollouts from the root is chosen before any is sampled, so this choice has no bias.
		if !r.stops && len(tree.firsts) == groupSize {
			c.luck = groupEffort(truth, tree.plainGroup()).plus(-1, c.group)
		}
		for choice := range truth {
			c.miss[choice] = tree.gradient[choice] - truth[choice]
		}
		results[i] = c
	}
	return results
}

// playPool runs a job on the tasks of a pool.
func (s setting) playPool(t testing.TB, p pool, seed int) *dataset.Run {
	r := kinds.Builtin()
	job.Register(&r.Policies, job.Kind{Name: "tabular"}, func(job.Deps, struct{}) (policy.Policy, error) {
		return poolPolicy{tabular{Policy: scripted.New(nil), dice: seeded{}}, p}, nil
	})
	job.Register(&r.Envs, job.Kind{Name: "referee"}, func(job.Deps, struct{}) (env.Env, error) {
		return poolReferee{pool: p}, nil
	})
	dir := t.TempDir()
	text := fmt.Sprintf("policy: tabular\nenv: referee\nseed: %d\ntasks: {count: %d}\n%s", seed, len(p), s.keys)
	if s.python != "" {
		slowtest.NeedPython(t)
		path := filepath.Join(dir, "method.py")
		require.NoError(t, os.WriteFile(path, []byte(s.python), 0o600))
		text = strings.ReplaceAll(text, "method.py", fmt.Sprintf("%q", path))
		text += "\npython: {workers: 1, limit: 10m}"
	}
	plan, err := job.Parse(r, "job.yaml", []byte(text), nil)
	require.NoError(t, err, text)
	plan.Notice = io.Discard
	out := filepath.Join(dir, "run")
	_, err = plan.Run(t.Context(), job.Options{Out: out})
	require.NoError(t, err, text)
	run, err := dataset.Read(out)
	require.NoError(t, err)
	return run
}

// treeRows sums up the rows of one tree.
type treeRows struct {
	gradient gradient
	trained  map[turnID]bool
	// firsts has the oldest branch below each child of the root.
	firsts map[int32]firstBranch
}

type turnID struct {
	node int32
	turn int
}

type firstBranch struct {
	nodes []int32
	playout
}

func (t *treeRows) add(row *dataset.Sample, n notation, rootWeight float64) {
	if !row.Valid || row.Advantages == nil {
		return
	}
	var moves []move
	// A trainer computes a row up to its last turn with a gradient.
	needed := 0
	for at, m := range n.moves(row.TokenIDs) {
		moves = append(moves, m)
		if factor := weighted(row, at); row.LossMask[at] == 1 && factor != 0 {
			t.gradient[m.from.choice] += factor / rootWeight * m.score()
			needed = len(moves)
		}
	}
	for _, turn := range row.Info.Turns[:needed] {
		t.trained[turnID{turn.Node, turn.Turn}] = true
	}
	trunk := row.Branch[1]
	if first, found := t.firsts[trunk]; !found || slices.Compare(row.Branch, first.nodes) < 0 {
		t.firsts[trunk] = firstBranch{slices.Clone(row.Branch), playout{moves, *row.Return}}
	}
}

func (t *treeRows) plainGroup() []playout {
	var group []playout
	for _, trunk := range slices.Sorted(maps.Keys(t.firsts)) {
		group = append(group, t.firsts[trunk].playout)
	}
	return group
}

func TestGroupsGainNothingOverThemselves(t *testing.T) {
	for _, f := range families() {
		tasks := rival{setting: group(groupSize).with(rloo)}.compare(t, f.pool(10, 1), 1)
		for _, cost := range []func(effort) float64{generated, trained} {
			ratio, standardError := gain(tasks, cost)
			assert.InDelta(t, 1, ratio, 1e-5, f.name)
			assert.InDelta(t, 0, standardError, 1e-5, f.name)
		}
	}
}

func TestRouletteGainsWhereAFailureIsSeen(t *testing.T) {
	slowtest.Mark(t)
	t.Parallel()
	seen := family{make: evenRisks.playedOut, seen: true}
	tasks := stopsWrongMoves(t).compare(t, seen.pool(100, 0), 0)
	requireUnbiased(t, tasks)
	ratio, _ := gain(tasks, generated)
	assert.Greater(t, ratio, 1.3)
}

func TestEachGameOfAPoolHasTheMeanRewardThatWasDrawn(t *testing.T) {
	for _, f := range families() {
		var mean float64
		game{start: f.make(0.3, rand.New(rand.NewPCG(1, 1)))}.playouts(func(p playout, probability float64) {
			mean += probability * p.reward
		})
		assert.InDelta(t, 0.3, mean, 1e-9, f.name)
	}
}
