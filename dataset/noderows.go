package dataset

import (
	"slices"
	"strings"

	"focus/rollout"
)

// nodeRows returns the rows of `nodes`. edges has the turns that lead to each
// node. files gets their pictures.
func (t Tree) nodeRows(edges [][]*rollout.Turn, memory *slab[int32], files pictureFiles) []*Node {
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
		length := 0
		for _, turn := range edges[i] {
			k := slices.IndexFunc(last[i], func(u *rollout.Turn) bool { return !turn.Beside(u) })
			if k < 0 {
				k, last[i] = len(last[i]), append(last[i], nil)
			}
			from := firstNew(turn, last[i][k])
			added = append(added, turn.Prefix().From(from), turn.Sampled())
			for _, p := range turn.Context.Pictures(from) {
				n.Pictures = append(n.Pictures, spanOf(p, length-from))
				files.add(p.Picture)
			}
			length += turn.Context.Len() - from
			n.Tokens += int32(turn.Context.Len() - turn.PrefixLen)
			n.time(turn)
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

// firstNew returns where the new ids of a turn begin. before is the previous turn of its conversation.
func firstNew(t, before *rollout.Turn) int {
	if before != nil && t.Extends(before) {
		return before.Context.Len() // both are in one region
	}
	return 0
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
