package dataset

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// treeMaker makes random trees with folds, rewritten contexts, empty replies,
// inexact turns, failures and probes.
type treeMaker struct {
	t    *rapid.T
	tree Tree
	id   int32
}

func (g *treeMaker) fresh(label string, most int) []rollout.TokenID {
	n := rapid.IntRange(0, most).Draw(g.t, label)
	out := make([]rollout.TokenID, n)
	for i := range out {
		g.id++
		out[i] = g.id
	}
	return out
}

// turn continues, folds or rewrites the context.
func (g *treeMaker) turn(s rollout.State) rollout.State {
	prefix := rollout.NewTokens(g.fresh("prompt", 4)...)
	if live := s.Live(); live != nil && rapid.Bool().Draw(g.t, "continue") {
		prefix = live.Context.Append(g.fresh("observation", 3)...)
	}
	u := sampled(prefix, g.fresh("reply", 4)...)
	u.ContextVersion = s.ContextVersion
	u.Exact = rapid.IntRange(0, 9).Draw(g.t, "exact") > 0
	if rapid.IntRange(0, 4).Draw(g.t, "fold") == 0 {
		return s.WithTurn(fold(u)).Rewritten([]rollout.Message{rollout.User("notes")})
	}
	return s.WithTurn(u)
}

// add adds a node below parent and everything below it.
func (g *treeMaker) add(parent int32, s rollout.State, depth int) {
	for range rapid.IntRange(0, 3).Draw(g.t, "turns") {
		s = g.turn(s)
	}
	children := 0
	if depth > 0 {
		children = rapid.IntRange(0, 3).Draw(g.t, "children")
	}
	node := int32(len(g.tree.Nodes))
	n := Checkpoint{Parent: parent, Rollout: rollout.RolloutID(fmt.Sprintf("%s-%d", g.tree.ID, node))}
	if children == 0 {
		s = g.end(g.turn(s))
		n.Probe = rapid.IntRange(0, 9).Draw(g.t, "probe") == 0
	}
	n.State = s
	turns := s.Len()
	if parent != NoParent {
		turns -= g.tree.Nodes[parent].State.Len()
	}
	if rapid.Bool().Draw(g.t, "credit") {
		n.Advantages, n.Weight = slices.Repeat([]float64{0.5}, turns), 1
	}
	g.tree.Nodes = append(g.tree.Nodes, n)
	for range children {
		g.add(node, s, depth-1)
	}
}

func (g *treeMaker) end(s rollout.State) rollout.State {
	switch rapid.IntRange(0, 5).Draw(g.t, "end") {
	case 0:
		return s.Ended(rollout.StopFailed, &rollout.Failure{Class: rollout.FailureInfrastructure, Cause: "x"})
	case 1:
		return s.Ended(rollout.StopMaxSteps, nil)
	}
	if s.Last().Tag == rollout.TagFold {
		return s.Ended(rollout.StopFoldFailed, nil)
	}
	done(s.Last(), float64(s.Len()))
	return s
}

func randomTree(t *rapid.T, name string) Tree {
	g := &treeMaker{t: t, tree: chains(name)}
	g.tree.Nodes = nil
	g.add(NoParent, state(), rapid.IntRange(0, 3).Draw(t, "depth"))
	return g.tree
}

// Each turn of a valid row has loss in exactly one row, for all of its tokens.
// No other token has loss.
func TestEveryTokenIsOwnedOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := randomTree(t, "a")
		rows, err := Build(g)
		require.NoError(t, err)
		trainable, loss := map[place]int{}, map[place]int{}
		for _, s := range rows.Samples {
			total := 0
			for _, u := range s.Info.Turns {
				at := place{u.Node, u.Turn}
				if s.Valid {
					trainable[at] = u.N
				}
				for _, m := range s.LossMask[u.At : u.At+u.N] {
					loss[at] += int(m)
					total += int(m)
				}
			}
			for _, m := range s.LossMask {
				total -= int(m)
			}
			require.Zero(t, total, "loss outside of every turn")
		}
		for at, n := range trainable {
			require.Equal(t, n, loss[at], "turn %v", at)
			delete(loss, at)
		}
		for at, n := range loss {
			require.Zero(t, n, "turn %v, which no valid row holds", at)
		}
	})
}

// The rows of a rollout have the same tokens as its edges, and each row is the
// context of its last turn.
func TestRowsHaveTheTokensOfTheirEdges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := randomTree(t, "a")
		rows, err := Build(g)
		require.NoError(t, err)
		edges := map[int32][]int32{}
		for _, n := range rows.Nodes {
			edges[n.Node] = n.IDs
		}
		at := 0
		for _, branch := range g.rollouts() {
			var fromRows, fromEdges []int32
			for _, r := range rollout.Regions(g.Nodes[branch[len(branch)-1]].State.Turns()) {
				require.Equal(t, r.Tokens().Slice(), rows.Samples[at].TokenIDs)
				fromRows = append(fromRows, rows.Samples[at].TokenIDs...)
				at++
			}
			for _, node := range branch {
				fromEdges = append(fromEdges, edges[node]...)
			}
			require.Equal(t, fromEdges, fromRows)
		}
		require.Len(t, rows.Samples, at)
	})
}

// The rows of Build always verify. The digest does not depend on the order of
// rows or the size of files.
func TestAnyRunVerifies(t *testing.T) {
	slowtest.FewerChecks(t, 5)
	root := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		one, two := randomTree(rt, "a"), randomTree(rt, "b")
		dir := func() string {
			d, err := os.MkdirTemp(root, "run")
			require.NoError(rt, err)
			return d
		}
		first, second := dir(), dir()
		cfg := config(t, first)
		cfg.ShardBytes = rapid.SampledFrom([]int{1, 4000, 1 << 20}).Draw(rt, "shard")
		cfg.BatchRows = rapid.IntRange(1, 5).Draw(rt, "batch")
		write(t, cfg, one, two)
		write(t, config(t, second), two, one)
		require.Equal(rt, proved(t, first).Digest, proved(t, second).Digest)
	})
}
