package dataset

import (
	"bytes"
	"cmp"
	"slices"
)

// checkEdges checks that the rows of a rollout have the same tokens as the
// edges of its branch, in the same order.
func checkEdges(rows []*Sample, nodes map[int32]*Node, into *[]*RefusedError) {
	first := rows[0]
	say := refusals(first, into)
	var edges []*Node
	parent := NoParent
	for _, id := range first.Branch {
		n := nodes[id]
		if n == nil || n.Parent != parent {
			say(ErrTree, NoTurn, "branch %v does not follow the tree at node %d", first.Branch, id)
			return
		}
		edges = append(edges, n)
		parent = id
	}
	if len(edges) == 0 {
		say(ErrTree, NoTurn, "the branch is empty")
		return
	}
	leaf := edges[len(edges)-1]
	if !sameNumber(leaf.Reward, first.RolloutReward()) {
		say(ErrReward, NoTurn, "the reward differs from that of node %d", leaf.Node)
	}
	turns := inOrder(rows)
	joinTurns(rows, turns, edges, into)
	joinEdges(rows, turns, edges, into)
	joinPictures(rows, turns, edges, into)
}

// rowTurn is turn i of a row, with the tokens that it added to the row. They begin at from.
type rowTurn struct {
	row     *Sample
	i, from int
	added   []int32
}

// inOrder returns the turns of a rollout in the order of its log. The rows of agents interleave there.
func inOrder(rows []*Sample) (out []rowTurn) {
	for _, s := range rows {
		from := 0
		for i, t := range s.Info.Turns {
			end := len(s.TokenIDs)
			if i+1 < len(s.Info.Turns) {
				end = min(max(from, t.At+t.N), end)
			}
			out, from = append(out, rowTurn{s, i, from, s.TokenIDs[from:end]}), end
		}
		if len(s.Info.Turns) == 0 {
			out = append(out, rowTurn{s, NoTurn, 0, s.TokenIDs})
		}
	}
	if len(rows) > 1 && !slices.ContainsFunc(out, func(t rowTurn) bool { return t.i == NoTurn }) {
		slices.SortStableFunc(out, func(a, b rowTurn) int {
			x, y := &a.row.Info.Turns[a.i], &b.row.Info.Turns[b.i]
			return cmp.Or(cmp.Compare(x.Node, y.Node), cmp.Compare(x.Turn, y.Turn)) // a parent has a lower number
		})
	}
	return out
}

// joinTurns checks that the rows of a rollout have all turns of its edges, each
// once. So a node and a turn number always identify one turn of the tree.
func joinTurns(rows []*Sample, turns []rowTurn, edges []*Node, into *[]*RefusedError) {
	k, turn, sampled := 0, 0, 0
	for _, at := range turns {
		if at.i == NoTurn {
			continue
		}
		t := &at.row.Info.Turns[at.i]
		for k < len(edges) && turn == int(edges[k].Turns) {
			if sampled != int(edges[k].Tokens) {
				refusals(at.row, into)(ErrTree, at.i, "the turns of node %d sampled %d tokens, its row says %d", edges[k].Node, sampled, edges[k].Tokens)
			}
			k, turn, sampled = k+1, 0, 0
		}
		if k == len(edges) || t.Node != edges[k].Node || t.Turn != turn {
			refusals(at.row, into)(ErrTree, at.i, "turn %d of node %d is not the next on branch %v", t.Turn, t.Node, at.row.Branch)
			return
		}
		turn, sampled = turn+1, sampled+t.N
	}
	left := -turn
	for ; k < len(edges); k++ {
		left += int(edges[k].Turns)
	}
	if left != 0 {
		refusals(rows[len(rows)-1], into)(ErrTree, NoTurn, "%d turns of branch %v are in no row", left, rows[0].Branch)
	}
}

// joinEdges compares rows and edges token by token.
func joinEdges(rows []*Sample, turns []rowTurn, edges []*Node, into *[]*RefusedError) {
	k, off := 0, 0
	for _, t := range turns {
		s, rest, at := t.row, t.added, t.from
		for len(rest) > 0 {
			for k < len(edges) && off == len(edges[k].IDs) {
				k, off = k+1, 0
			}
			if k == len(edges) {
				refusals(s, into)(ErrPrefix, NoTurn, "the edges along branch %v end %d tokens before the row does", s.Branch, len(s.TokenIDs)-at)
				return
			}
			part := edges[k].IDs[off:]
			n := min(len(part), len(rest))
			if !bytes.Equal(littleEndian(part[:n]), littleEndian(rest[:n])) {
				refusals(s, into)(ErrPrefix, NoTurn, "tokens [%d, %d) differ from the edge of node %d", at, at+n, edges[k].Node)
				return
			}
			rest, off, at = rest[n:], off+n, at+n
		}
	}
	for k < len(edges) && off == len(edges[k].IDs) {
		k, off = k+1, 0
	}
	if k < len(edges) {
		last := rows[len(rows)-1]
		refusals(last, into)(ErrPrefix, NoTurn, "the edge of node %d goes on after the last row", edges[k].Node)
	}
}
