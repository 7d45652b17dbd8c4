package job

import (
	"context"
	"encoding/json"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset"
	"focus/internal/batch/shaping"
	"focus/internal/batch/wiring"
	"focus/internal/config"
	"focus/internal/testkit/slowtest"
	"focus/policy/scripted"
	"focus/rollout"
	"focus/search"
	"focus/search/credit"
)

// tried continues each checkpoint of a tree with a probe, with an edge that stops early and with
// a rollout to the end.
type tried struct{}

func (tried) Name() string          { return "tried" }
func (tried) Traits() search.Traits { return search.Traits{Inner: true, OutcomeAdaptive: true} }

func (tried) Open(v *search.View) search.Selector {
	var out wanted
	for n := range v.Tree().Nodes() {
		if n.ID != search.Root && v.Room(n) {
			out = append(out, search.Pick{From: n.ID, Probe: true}, search.Pick{From: n.ID, Decisions: 2}, search.Pick{From: n.ID})
		}
	}
	return &out
}

// wanted is a list of picks for an allocator.
type wanted []search.Pick

func (l *wanted) Next() (search.Pick, bool) {
	if len(*l) == 0 {
		return search.Pick{}, false
	}
	next := (*l)[0]
	*l = (*l)[1:]
	return next, true
}

func (*wanted) Applied(search.Expansion, []*search.Node) {}

// strategies of the tests below.
func strategies() map[string]search.Strategy {
	out := map[string]search.Strategy{
		"group":     search.Group{Size: 4}.Strategy(),
		"tree-grpo": search.TreeGRPO{Trees: 2, Nodes: 3, Rounds: 1, Keep: 2}.Strategy(),
		"tried":     {Name: "tried", Passes: []search.Pass{{Allocator: search.Roots{Count: 3, Keep: true}}, {Allocator: tried{}}}},
		"vineppo":   search.VinePPO{Chains: 3, Probes: 2, Steps: 3}.Strategy(),
		"treerl":    search.DefaultTreeRL().Strategy(),
		"arpo":      search.DefaultARPO().Strategy(),
		"beam":      search.DefaultBeam().Strategy(),
		"best":      search.DefaultBestFirst().Strategy(),
		"puct":      search.DefaultPUCT().Strategy(),
		"refine":    search.DefaultValueRefinement().Strategy(),
	}
	for name, s := range out {
		s.BranchPoints = rollout.EveryDecision{}
		out[name] = s
	}
	return out
}

// estimators returns estimators that differ in what they compare, drop, mask and add.
func estimators() map[string]Estimator {
	options := func(edit func(*credit.Options)) credit.Options {
		o := credit.DefaultOptions()
		edit(&o)
		return o
	}
	rules := shaping.DefaultFoldRules()
	return map[string]Estimator{
		"grpo":  EstimatorOf(credit.Estimator{Method: credit.Chain{Base: credit.BaseGRPO}, Options: options(func(o *credit.Options) { o.Weighting = credit.LeafMean })}, nil),
		"td":    EstimatorOf(credit.Estimator{Method: credit.TD{Form: credit.TDLOO}, Options: credit.DefaultOptions()}, nil),
		"drop":  EstimatorOf(credit.Estimator{Method: credit.TreeGRPO{Form: credit.TreeGRPOSum}, Options: options(func(o *credit.Options) { o.DropZeroSpread = true })}, nil),
		"mask":  EstimatorOf(credit.Estimator{Method: credit.GAE{Lambda: 0.5}, Options: options(func(o *credit.Options) { o.Overlong = credit.OverlongMask })}, nil),
		"shape": EstimatorOf(credit.Estimator{Method: credit.DefaultFoldShape(), Options: credit.DefaultOptions()}, &rules),
	}
}

// heard records the results of an estimator.
type heard struct {
	digest string // of the run
	mu     sync.Mutex
	of     map[string]*credit.Credit
	saw    map[string]credit.Tree
}

// wrap is e with its results kept.
func (h *heard) wrap(e Estimator) Estimator {
	estimate := e.Estimate
	e.Estimate = func(f credit.Tree) (*credit.Credit, error) {
		c, err := estimate(f)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.of[f.Task], h.saw[f.Task] = c, f
		return c, err
	}
	return e
}

// listen plays a job and reads its files.
func listen(t *testing.T, s search.Strategy, e Estimator, script scripted.Script, set ...string) (*heard, map[rollout.TaskID]*grove) {
	t.Helper()
	h := &heard{of: map[string]*credit.Credit{}, saw: map[string]credit.Tree{}}
	r := registry(script)
	config.Register(&r.Strategies, "group", "", func(Deps, groupConfig) (search.Strategy, error) { return s, nil })
	config.Register(&r.Estimators, "rloo", "", func(Deps, none) (Estimator, error) { return h.wrap(e), nil })
	p, err := Parse(r, "job.yaml", []byte(job), append([]string{"tasks.count=5", "env={kind: calculator, max_number: 2, max_value: 8, min_ops: 2, max_ops: 3}"}, set...))
	require.NoError(t, err)
	l, err := p.Open(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, l.Close()) }()
	dir := filepath.Join(t.TempDir(), "run")
	sum, err := l.Run(t.Context(), Options{Out: dir})
	require.NoError(t, err)
	require.True(t, sum.Verified.OK(), "%v", sum.Verified.Problems)
	h.digest = sum.Verified.Digest
	return h, groves(t, dir)
}

// grove has the nodes and rows of a task.
type grove struct {
	samples []*dataset.Sample
	nodes   []*dataset.Node
}

// groves returns the trees of a run that have rows. A limit can end a tree before any rollout is finished.
func groves(t *testing.T, dir string) map[rollout.TaskID]*grove {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	out, of := map[rollout.TaskID]*grove{}, map[rollout.TreeID]*grove{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		if of[s.TreeID] == nil {
			of[s.TreeID] = &grove{}
			out[s.TaskID] = of[s.TreeID]
		}
		of[s.TreeID].samples = append(of[s.TreeID].samples, s)
	}
	for n, err := range run.Nodes() {
		require.NoError(t, err)
		if g := of[n.Tree]; g != nil {
			g.nodes = append(g.nodes, n)
		}
	}
	require.NotEmpty(t, out)
	return out
}

// clumsy sometimes writes a tool call that cannot be read, and otherwise guesses an answer.
func clumsy(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	if c.Sampling.Seed%4 == 1 {
		return append(scripted.Encode("<tool_call>\n{\"name\": "), scripted.IMEnd), nil
	}
	return guess(ctx, c)
}

// The advantage of an edge is on each of its sampled tokens, in every row that contains the edge.
// An edge without an advantage has none in the rows.
func TestRowsHoldTheCreditOfTheirEdges(t *testing.T) {
	slowtest.Mark(t)
	for sname, s := range strategies() {
		for ename, e := range estimators() {
			t.Run(sname+" "+ename, func(t *testing.T) {
				h, written := listen(t, s, e, clumsy, "agent.final_answer=false")
				for task, g := range written {
					checkCredit(t, h, string(task), g)
				}
			})
		}
	}
}

func checkCredit(t *testing.T, h *heard, task string, g *grove) {
	t.Helper()
	c, numbers := h.of[task], h.saw[task]
	require.Len(t, numbers.Nodes, len(g.nodes), "the estimator saw the nodes that are written")
	var rows, edges, size float64
	for _, s := range g.samples {
		require.Equal(t, c.ZeroSpread, s.Info.ZeroSpread)
		if !s.Valid {
			require.NotContains(t, s.LossMask, int8(1), s.Info.Invalid)
		}
		if s.Advantages == nil {
			for _, n := range s.Branch {
				require.True(t, !s.Valid || c.Nodes[n].Advantage == nil)
			}
			continue
		}
		advantages, weights := make([]float32, s.Len()), make([]float32, s.Len())
		for _, turn := range s.Info.Turns {
			of, weight := c.Turns(int(turn.Node))
			for i := turn.At; of != nil && i < turn.At+turn.N; i++ {
				advantages[i], weights[i] = float32(of[turn.Turn]), float32(weight)
				rows += weight * of[turn.Turn] * float64(s.LossMask[i])
			}
		}
		require.Equal(t, advantages, s.Advantages)
		require.Equal(t, weights, s.Weights)
	}
	for i, n := range g.nodes {
		require.Equal(t, c.Nodes[i].Value, n.Value, "V of node %d", i)
	}
	// The weighted sum over all tokens with loss is the sum over the edges.
	for n, turns := range g.sampled() {
		advantages, weight := c.Turns(int(n))
		for i, a := range advantages {
			x := weight * a * float64(turns[i])
			edges, size = edges+x, size+math.Abs(x)
		}
	}
	require.InDelta(t, edges, rows, 1e-9*(1+size))
}

// sampled returns the number of sampled tokens of each turn of each node.
func (g *grove) sampled() map[int32]map[int]int {
	out := map[int32]map[int]int{}
	for _, s := range g.samples {
		for _, turn := range s.Info.Turns {
			if out[turn.Node] == nil {
				out[turn.Node] = map[int]int{}
			}
			out[turn.Node][turn.Turn] = turn.N
		}
	}
	return out
}

// The runs of the test above contain every case that it is meant to test.
func TestCreditRunsHaveAllCases(t *testing.T) {
	slowtest.Mark(t)
	count := func(s string, e Estimator, of func(*dataset.Sample) bool) (n int) {
		_, written := listen(t, strategies()[s], e, clumsy, "agent.final_answer=false")
		for _, g := range written {
			for _, row := range g.samples {
				if of(row) {
					n++
				}
			}
		}
		return n
	}
	all := estimators()
	invalid := func(why string) func(*dataset.Sample) bool {
		return func(s *dataset.Sample) bool { return !s.Valid && s.Info.Invalid == why }
	}
	require.Positive(t, count("tried", all["td"], invalid(dataset.InvalidProbe)))
	require.Positive(t, count("tree-grpo", all["grpo"], invalid(dataset.InvalidPruned)))
	require.Positive(t, count("group", all["drop"], invalid(dataset.InvalidZeroSpread)))
	require.Zero(t, count("group", all["grpo"], invalid(dataset.InvalidZeroSpread)))
	require.Positive(t, count("group", all["grpo"], func(s *dataset.Sample) bool { return s.Info.ZeroSpread && s.Valid && s.Advantages != nil }))
	require.Positive(t, count("tree-grpo", all["mask"], invalid(dataset.InvalidOverlong)))
	require.Positive(t, count("tree-grpo", all["grpo"], func(s *dataset.Sample) bool { return s.Truncated && s.Valid && s.Reward != nil }))
	require.Positive(t, count("tried", all["td"], func(s *dataset.Sample) bool { return s.OutcomeAdaptive }))
	require.Zero(t, count("tree-grpo", all["td"], func(s *dataset.Sample) bool { return s.OutcomeAdaptive }))
	require.Positive(t, count("tried", all["td"], func(s *dataset.Sample) bool {
		return s.Valid && slices.Contains(s.SampledMask, 1) && !slices.Equal(s.SampledMask, s.LossMask)
	}), "shared turns, owned elsewhere")
}

func TestEstimatorIsStoredWithItsRules(t *testing.T) {
	e := EstimatorOf(credit.Estimator{Method: credit.DefaultFoldShape(), Options: credit.DefaultOptions()}, new(shaping.DefaultFoldRules()))
	b, err := json.Marshal(wiring.EstimatorParams{ID: e.ID, Options: e.Options, Fold: e.Fold})
	require.NoError(t, err)
	require.Contains(t, string(b), `{"id":"fold.shape{grpo}(0,1)","options":{"value":"child-mean",`)
	require.Contains(t, string(b), `"fold":{"failed_call":-1,"rejected_fold":-1,"unfolded":-1,"unfolded_tokens":0,"never_folded":0}}`)
}
