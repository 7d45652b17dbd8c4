package dataset

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/apache/arrow/go/v17/arrow/memory"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

//go:fix inline
func ptr(v float64) *float64 { return new(v) }

func ids(from, n int) []rollout.TokenID {
	out := make([]rollout.TokenID, n)
	for i := range out {
		out[i] = rollout.TokenID(from + i)
	}
	return out
}

// sampled returns a turn with a prompt and its sampled ids.
func sampled(prefix rollout.Tokens, ids ...rollout.TokenID) *rollout.Turn {
	lps := make([]float32, len(ids))
	for i := range lps {
		lps[i] = -0.25 * float32(i+1)
	}
	t := rollout.NewTurn(prefix, rollout.Completion{
		Tokens: ids, Logprobs: lps, LogprobMode: rollout.LogprobsRaw, Finish: rollout.FinishStop, Matched: 2,
		Versions: []rollout.VersionSpan{{Version: "v1", Start: 0, End: len(ids)}}, Exact: true, Server: "server-a",
	})
	t.Sampling = rollout.SamplingParams{Temperature: 1, TopP: 1, MaxTokens: 64, Seed: 7}
	t.Timing = rollout.Timing{Started: time.UnixMicro(1_700_000_000_000_000), Generate: 3 * time.Millisecond, Apply: time.Millisecond}
	t.Status = rollout.ParseOK
	t.Transition = &rollout.Transition{Action: rollout.Text{Content: "x"}, ToolCalls: 1}
	t.Covers = 2
	return t
}

// done ends a rollout with a reward.
func done(t *rollout.Turn, outcome float64) *rollout.Turn {
	t.Transition = &rollout.Transition{Action: rollout.Text{Content: "x"}, Done: true, Stop: rollout.StopAnswered, Outcome: &outcome}
	return t
}

// fold makes t a turn of an accepted fold.
func fold(t *rollout.Turn) *rollout.Turn {
	t.Tag, t.Transition, t.Accepted, t.Replaced, t.Covers = rollout.TagFold, nil, true, rollout.Span{Start: 1, End: 3}, 0
	return t
}

// after returns the context of a turn, followed by ids.
func after(t *rollout.Turn, ids ...rollout.TokenID) rollout.Tokens { return t.Context.Append(ids...) }

func task(id string) rollout.Task {
	return rollout.Task{
		ID: rollout.TaskID(id), Family: "made", Index: 3, Seed: 11,
		Truth: json.RawMessage(`{"answer": 42}`), Meta: json.RawMessage(`{"level": 1.50}`),
	}
}

func state(turns ...*rollout.Turn) rollout.State {
	s := rollout.NewState(task("t"), []rollout.Message{rollout.User("hello")}, nil, nil)
	s = s.WithMessages(rollout.Assistant("x"))
	return s.WithTurn(turns...)
}

// chains returns a tree of independent rollouts.
func chains(name string, states ...rollout.State) Tree {
	t := Tree{ID: rollout.TreeID(name), Group: rollout.GroupID("group-" + name), Task: task("task-" + name), Nodes: []Checkpoint{{Parent: NoParent}}}
	for i, s := range states {
		id := rollout.RolloutID(rollout.DeriveID(name, string(rune('a'+i))))
		t.Nodes = append(t.Nodes, Checkpoint{State: s, Visits: 1, Rollout: id})
	}
	return t
}

// edgeOf returns the turns that lead to a node.
func edgeOf(t Tree, node int) []*rollout.Turn {
	edges, _, err := t.edges()
	if err != nil {
		panic(err)
	}
	return edges[node]
}

// simple returns a tree of two rollouts with two turns each.
func simple(name string) Tree {
	prompt := rollout.NewTokens(ids(10, 5)...)
	var states []rollout.State
	for i := range 2 {
		one := sampled(prompt, ids(100+10*i, 3)...)
		two := done(sampled(after(one, 50, 51), ids(200+10*i, 4)...), float64(i))
		states = append(states, state(one, two))
	}
	return chains(name, states...)
}

// branched returns a tree of two rollouts that share their first turn.
func branched(name string) Tree {
	prompt := rollout.NewTokens(ids(10, 5)...)
	shared := sampled(prompt, ids(100, 3)...)
	a := done(sampled(after(shared, 50), ids(200, 2)...), 1)
	b := done(sampled(after(shared, 50), ids(300, 2)...), 0)
	start := state(shared)
	t := chains(name)
	t.Nodes = []Checkpoint{
		{Parent: NoParent, Visits: 2, Value: new(0.5)},
		{Parent: 0, State: start, Visits: 2, Value: new(0.5), Prior: new(0.25), Proposal: "anchor", Allocator: "uniform", Advantages: []float64{0}, Weight: 1},
		{Parent: 1, State: start.WithTurn(a), Visits: 1, Pass: 1, Advantages: []float64{0.5}, Weight: 0.5, Rollout: rollout.RolloutID(name + "-a")},
		{Parent: 1, State: start.WithTurn(b), Visits: 1, Pass: 1, Advantages: []float64{-0.5}, Weight: 0.5, Rollout: rollout.RolloutID(name + "-b")},
	}
	return t
}

// offAnchor returns a tree whose second edges were sampled at temperature 1.5.
func offAnchor(name string) Tree {
	g := branched(name)
	for i := range g.Nodes {
		if g.Nodes[i].Parent < 1 {
			continue
		}
		g.Nodes[i].Proposal = "hot"
		for _, t := range edgeOf(g, i) {
			t.Sampling.Temperature, t.LogprobMode = 1.5, rollout.LogprobsProcessed
			t.Anchor = []float32{-1.5, -0.125}
		}
	}
	return g
}

// folded returns a tree with one rollout and one fold.
func folded(name string) Tree {
	one := sampled(rollout.NewTokens(ids(10, 5)...), ids(100, 3)...)
	f := fold(sampled(rollout.NewTokens(ids(60, 4)...), ids(400, 2)...))
	two := done(sampled(rollout.NewTokens(ids(70, 3)...), ids(200, 2)...), 1)
	two.ContextVersion = 1
	s := rollout.NewState(task("t"), []rollout.Message{rollout.User("hello")}, nil, nil).WithMessages(rollout.Assistant("x"))
	early := s.WithTurn(one)
	late := early.WithTurn(f).Rewritten([]rollout.Message{rollout.User("notes"), rollout.Assistant("y")}).WithTurn(two)
	return chains(name, late)
}

// failedGroup returns a tree with one finished rollout, one that failed after a
// turn, and one that failed before its first turn.
func failedGroup(name string) Tree {
	prompt := rollout.NewTokens(ids(10, 5)...)
	good := state(done(sampled(prompt, 100, 101), 1))
	why := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "connection", Detail: "10.0.0.1:80 refused after 3.2 s"}
	late := state(sampled(prompt, 102)).Ended(rollout.StopFailed, why)
	early := state().Ended(rollout.StopFailed, why)
	return chains(name, good, late, early)
}

func build(t testing.TB, g Tree) Rows {
	t.Helper()
	rows, err := Build(g)
	require.NoError(t, err)
	return rows
}

// memoryOf returns an allocator that must have no memory in use when the test
// ends.
func memoryOf(t testing.TB) memory.Allocator {
	mem := memory.NewCheckedAllocator(recycled)
	t.Cleanup(func() { mem.AssertSize(t, 0) })
	return mem
}

func metadata() Metadata {
	return Metadata{
		RunID: "run-1", Config: json.RawMessage(`{"seed":1}`), Model: "tiny", TokenizerSHA256: "aa", TemplateSHA256: "bb",
		Estimator: "grpo", EstimatorParams: json.RawMessage(`{"ddof":1}`),
	}
}

func config(t testing.TB, dir string) Config {
	return Config{Dir: dir, Metadata: metadata(), FS: fastFS{}, mem: memoryOf(t)}
}

// write writes a finished run.
func write(t testing.TB, cfg Config, groups ...Tree) {
	t.Helper()
	w, err := Create(cfg)
	require.NoError(t, err)
	for _, g := range groups {
		require.NoError(t, w.Write(build(t, g)))
	}
	require.NoError(t, w.Close())
	require.NoError(t, w.Abort())
}

func mustVerify(t testing.TB, dir string) Report {
	t.Helper()
	r, err := verify(dir, memoryOf(t), 1, nil)
	require.NoError(t, err)
	return r
}

// proved verifies a run that must have no problems.
func proved(t testing.TB, dir string) Report {
	t.Helper()
	r := mustVerify(t, dir)
	require.Empty(t, r.Problems)
	return r
}

func readRun(t testing.TB, dir string) (samples []*Sample, nodes []*Node) {
	t.Helper()
	run, err := Read(dir)
	require.NoError(t, err)
	run.mem = memoryOf(t)
	for s, err := range run.Samples() {
		require.NoError(t, err)
		samples = append(samples, s)
	}
	for n, err := range run.Nodes() {
		require.NoError(t, err)
		nodes = append(nodes, n)
	}
	return samples, nodes
}

func shardFiles(t testing.TB, dir string) map[string][]byte {
	t.Helper()
	out := map[string][]byte{}
	names, err := list(filepath.Join(dir, shardsDir))
	require.NoError(t, err)
	for _, n := range names {
		data, err := os.ReadFile(filepath.Join(dir, shardsDir, n))
		require.NoError(t, err)
		out[n] = data
	}
	return out
}
