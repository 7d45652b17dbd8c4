package dataset

import (
	"slices"
	"strings"

	"focus/rollout"
)

// nodeRows returns the rows of `nodes`. edges has the turns that lead to each
// node.
func (t Tree) nodeRows(edges [][]*rollout.Turn, memory *slab[int32]) []*Node {
	out := make([]*Node, len(t.Nodes))
	// last has the last turn of each conversation of each node's branch.
	last := make([][]*rollout.Turn, len(t.Nodes))
	for i, c := range t.Nodes {
		n := &Node{
			Node: int32(i), Parent: c.Parent, Tree: t.ID, Visits: int32(c.Visits), Value: c.Value, Prior: c.Prior,
			Proposal: c.Proposal, Allocator: c.Allocator, Pass: int32(c.Pass),
			Turns: int32(len(edges[i])), Status: status(c.State), Note: strings.ToValidUTF8(c.Note, "\uFFFD"),
		}
		out[i] = n
		if c.State.Done() {
			n.Reward = scored(c.State).reward
		}
		if c.Parent != NoParent {
			parent := out[c.Parent]
			n.Depth, last[i] = parent.Depth+1, slices.Clone(last[c.Parent])
			parent.Status, parent.Reward = StatusExpanded, nil
		}
		var added [][]rollout.TokenID
		for _, turn := range edges[i] {
			k := slices.IndexFunc(last[i], func(u *rollout.Turn) bool { return !turn.Beside(u) })
			if k < 0 {
				k, last[i] = len(last[i]), append(last[i], nil)
			}
			added = append(added, n.add(turn, last[i][k])...)
			last[i][k] = turn
		}
		n.IDs = concat(added, memory)
	}
	return out
}

// concat joins lists of ids. It returns nil if they are empty.
func concat(parts [][]rollout.TokenID, memory *slab[int32]) []rollout.TokenID {
	n := 0
	for _, part := range parts {
		n += len(part)
	}
	if n == 0 {
		return nil
	}
	all := memory.take(n)[:0]
	for _, part := range parts {
		all = append(all, part...)
	}
	return all
}

// add counts a turn of the edge and returns its new ids, in parts. before is the previous turn of its conversation.
func (n *Node) add(t, before *rollout.Turn) [][]rollout.TokenID {
	from := 0
	if before != nil && t.Extends(before) {
		from = before.Context.Len() // both are in one region
	}
	n.Tokens += int32(t.Context.Len() - t.PrefixLen)
	n.time(t)
	return [][]rollout.TokenID{t.Prefix().From(from), t.Sampled()}
}

// time adds the times of a turn to the edge.
func (n *Node) time(t *rollout.Turn) {
	if n.Started.IsZero() || !t.Timing.Started.IsZero() && t.Timing.Started.Before(n.Started) {
		n.Started = t.Timing.Started
	}
	n.Generate += t.Timing.Generate
	n.Apply += t.Timing.Apply
	n.Server = joinOnce(n.Server, t.Server)
}

// status returns the status of a leaf: the stop reason, or [StatusOpen] if the
// rollout has not ended.
func status(s rollout.State) string {
	switch {
	case !s.Done():
		return StatusOpen
	case s.Reason() == rollout.StopFailed && s.Failure != nil:
		return statusFailed(s.Failure.Cause)
	}
	return string(s.Reason())
}

func statusFailed(cause string) string { return string(rollout.StopFailed) + ":" + cause }

// joinOnce adds a name to a comma-separated list, unless the list already has
// it.
func joinOnce(list, name string) string {
	if name == "" || list == name {
		return list
	}
	if list == "" {
		return name
	}
	for part := range strings.SplitSeq(list, ",") {
		if part == name {
			return list
		}
	}
	return list + "," + name
}
