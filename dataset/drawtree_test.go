package dataset

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"focus/rollout"
)

// bushy returns a tree with everything that a drawing can show: a run without
// branches, an accepted and a rejected fold, a failed call, a probe, a pruned
// rollout, an edge with other sampling parameters, two failures, and a
// checkpoint that was not continued.
func bushy() Tree {
	prompt := rollout.NewTokens(ids(10, 5)...)
	one := sampled(prompt, ids(100, 3)...)
	two := sampled(after(one, 50), ids(110, 2)...)
	two.Status = rollout.ParseMalformed
	two.Attempts = []rollout.Attempt{{Status: rollout.ParseMalformed, Span: rollout.Span{End: 2}}}
	rejected := fold(sampled(rollout.NewTokens(ids(60, 4)...), ids(400, 2)...))
	rejected.Issue, rejected.Penalty = "malformed: no notes", -0.1
	accepted := fold(sampled(after(rejected, 61), ids(410, 2)...))
	three := done(sampled(rollout.NewTokens(ids(70, 3)...), ids(200, 2)...), 1)
	three.ContextVersion = 1
	probe := done(sampled(after(two, 51), ids(210, 4)...), 0)
	left := done(sampled(after(two, 51), ids(220, 4)...), 0)
	cut := sampled(prompt, ids(300, 9)...)
	open := sampled(prompt, ids(310, 1)...)
	why := &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "connection", Detail: "10.0.0.1 refused"}

	first := state(one)
	base := first.WithTurn(two)
	folded := base.WithTurn(rejected, accepted).Rewritten([]rollout.Message{rollout.User("notes")}).WithTurn(three)
	return Tree{ID: "tree-1", Group: "group-1", Task: task("made-7"), OutcomeAdaptive: true, Nodes: []Checkpoint{
		{Parent: NoParent, Visits: 6, Value: new(1.0 / 3)},
		{Parent: 0, State: first, Visits: 3, Value: new(1.0 / 3), Allocator: "roots", Proposal: "anchor", Advantages: []float64{0.25}, Weight: 2},
		{Parent: 1, State: base, Visits: 3, Value: new(1.0 / 3), Allocator: "roots", Proposal: "anchor", Advantages: []float64{0.25}, Weight: 2},
		{Parent: 2, State: folded, Visits: 1, Value: new(0.9), Allocator: "roots", Proposal: "anchor", Advantages: []float64{-1, -1, 0.75}, Weight: 1, Rollout: "aaaaaaaaaaaa"},
		{Parent: 2, State: base.WithTurn(probe), Visits: 1, Value: ptr(0), Allocator: "probes", Proposal: "anchor", Pass: 1, Rollout: "bbbbbbbbbbbb", Probe: true},
		{Parent: 2, State: base.WithTurn(left), Visits: 1, Allocator: "random", Proposal: "hot", Pass: 2, Prior: new(0.125), Rollout: "cccccccccccc", LeftOut: InvalidPruned},
		{Parent: 0, State: state(cut).Ended(rollout.StopMaxSteps, nil), Visits: 1, Allocator: "roots", Proposal: "anchor", Advantages: []float64{-0.5}, Weight: 1, Rollout: "dddddddddddd"},
		{Parent: 0, State: state(open), Visits: 1, Value: new(0.5), Allocator: "roots", Proposal: "anchor"},
		{Parent: 0, State: state().Ended(rollout.StopFailed, why), Visits: 1, Allocator: "roots", Proposal: "anchor", Rollout: "eeeeeeeeeeee"},
	}}
}

func viewed(t *testing.T, name string) *TreeView {
	t.Helper()
	dir := t.TempDir()
	cfg := config(t, dir)
	cfg.Metadata.Strategy, cfg.Metadata.Estimator = "puct", "tree.td{loo}"
	write(t, cfg, simple("other"), bushy(), branched("tree-2"))
	run, err := Read(dir)
	require.NoError(t, err)
	v, err := run.Tree(name)
	require.NoError(t, err)
	return v
}

func drawn(t *testing.T, d Drawing, v *TreeView) string {
	t.Helper()
	var b bytes.Buffer
	require.NoError(t, d.WriteText(&b, v))
	return b.String()
}

func TestGoldenDrawing(t *testing.T) {
	const file = "testdata/tree.txt"
	v := viewed(t, "made-7")
	got := drawn(t, Drawing{}, v) + "\n" + drawn(t, Drawing{All: true, Width: 60}, v)
	if *update {
		require.NoError(t, os.WriteFile(file, []byte(got), 0o600))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), got)
}

func TestDrawingRespectsItsWidth(t *testing.T) {
	v := viewed(t, "tree-1")
	for _, width := range []int{1, 10, 20, 40, 80} {
		for line := range strings.Lines(drawn(t, Drawing{Width: width}, v)) {
			require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimSuffix(line, "\n")), width)
		}
	}
	deep := &TreeView{}
	for i := range int32(200) {
		deep.Nodes = append(deep.Nodes, &NodeView{Node: i, Parent: i - 1, Status: StatusExpanded}, &NodeView{Node: 1000 + i, Parent: i - 1, Status: StatusOpen})
	}
	deep.Nodes = slices.Delete(deep.Nodes, 1, 2)
	for line := range strings.Lines(drawn(t, Drawing{Width: 50}, deep)) {
		require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimSuffix(line, "\n")), 50)
	}
	require.Contains(t, drawn(t, Drawing{Width: 50}, deep), "#1199", "at any depth")
}

func TestDrawingColoursOnlyWhenAsked(t *testing.T) {
	v := viewed(t, "tree-1")
	plain := drawn(t, Drawing{Width: 70}, v)
	require.NotContains(t, plain, "\x1b")
	colored := drawn(t, Drawing{Width: 70, Color: true}, v)
	require.Contains(t, colored, green+", reward 1")
	for _, code := range []string{dim, red, green, yellow, "\x1b[0m"} {
		colored = strings.ReplaceAll(colored, code, "")
	}
	require.Equal(t, plain, colored, "colours take no room")
}

func TestDrawingHasNoControlCharacters(t *testing.T) {
	v := viewed(t, "tree-1")
	v.Task, v.Strategy = "a\x1b[2J\nb\u202e", "x\ty\x07"
	v.Nodes[1].Status, v.Nodes[1].Allocator = "failed:\x1b]0;x\x07", "\r"
	text := drawn(t, Drawing{}, v)
	for _, bad := range []string{"\x1b", "\x07", "\r", "\t", "\u202e"} {
		require.NotContains(t, text, bad)
	}
	require.Contains(t, text, "\uFFFD")
}

func TestTreeIsFoundByTaskOrID(t *testing.T) {
	require.Equal(t, rollout.TreeID("tree-1"), viewed(t, "made-7").Tree)
	dir := t.TempDir()
	write(t, config(t, dir), bushy(), branched("tree-2"), failedGroup("tree-3"))
	run, err := Read(dir)
	require.NoError(t, err)
	_, err = run.Tree("tree-")
	require.ErrorContains(t, err, "both tree-1 and tree-2 match")
	for _, name := range []string{"", "nothing"} {
		_, err = run.Tree(name)
		require.ErrorIs(t, err, ErrNoTree)
	}
	v, err := run.Tree("tree-2")
	require.NoError(t, err)
	b, err := json.Marshal(v)
	require.NoError(t, err)
	require.Contains(t, string(b), `{"node":2,"parent":1,"turns":1,"tokens":2,"status":"answered","visits":1,"value":null,"prior":null,"reward":1,`+
		`"proposal":"","allocator":"","pass":1,"advantages":[0.5],"weights":[0.5],"folds":0,"rejected_folds":0,"tool_calls":0,"failed_calls":0,"rollout_id":"tree-2-a","probe":false}`)
	v, err = run.Tree("tree-3")
	require.NoError(t, err)
	require.Nil(t, v.Nodes[1].Advantages, "there is no credit")
}

func TestRowsOfAnEarlierReleaseShowWhereABranchBegins(t *testing.T) {
	v := TreeView{Nodes: []*NodeView{
		{Node: 0, Parent: NoParent},
		{Node: 1, Parent: 0},
		{Node: 2, Parent: 1, Reward: ptr(0)},
		{Node: 3, Parent: 0, Reward: ptr(1)},
		{Node: 4, Parent: 1},
		{Node: 5, Parent: 4, Reward: new(0.75)},
	}}
	v.markBranches([]*Sample{{Branch: []int32{0, 1, 2}}, {Branch: []int32{0, 3}}, {Branch: []int32{0, 1, 4, 5}, Info: Info{RewoundTo: new(1)}}})
	v.measure()
	require.Equal(t, []*float64{new(0.5), new(0.75)}, []*float64{v.Nodes[0].Expected, v.Nodes[1].Expected})
}
