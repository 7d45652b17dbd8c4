package search

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"focus/rollout"
)

// maxExpansions is the maximum number of expansions in a tree of [Rounds], whatever its budget is.
const maxExpansions = 1 << 16

// Rounds is a [Waiter] for code that asks for some expansions, waits for all of them, and then decides again. It has
// the rules of a [Func]. Use it directly only for code that is no Go function, such as a search in another language.
//
// While the search waits, call [Rounds.TakePaths], then [Rounds.Add] or [Rounds.End], then [Rounds.Begin] and
// [Search.Resume]. The strategy must have the order [Tickets] and no [Gate].Width.
type Rounds struct {
	view *View
	// picks are the expansions of the current round that have not begun. paths has the new nodes of each expansion that
	// has ended, in order.
	picks []Pick
	paths [][]*Node
	// expansions counts the expansions of all rounds so far. deepest is the greatest depth that one of them was to reach
	// with its first edge.
	expansions, deepest int

	hasRead                atomic.Bool
	hasHindsight, hasEnded bool
}

// NewRounds returns the selector for one tree. Return it from [Allocator].Open.
func NewRounds(v *View) *Rounds { return &Rounds{view: v} }

// Add puts one expansion from each node into the next round. It uses Decisions, Probe, Apart, Chance and Hint of
// how. An error says what is wrong with these arguments.
func (r *Rounds) Add(from []NodeID, how Pick) error {
	pick, err := checkedPick(how)
	if err != nil {
		return err
	}
	tree := r.view.tree
	for _, id := range from {
		if id < 0 || int(id) >= tree.Len() || !tree.Node(id).Branchable {
			return fmt.Errorf("the player cannot go on from node %d", id)
		}
		if pick.Chance != 0 && id == Root {
			return errors.New("`chance` stops a path that has begun, and the root has no turn yet: expand it fewer times instead")
		}
		if pick.Hint != nil && len(pick.Hint.Say) > 0 && isInReply(&tree.Node(id).State) {
			return errors.New("`say` needs a node between two replies, and this one has an open reply: use `begin` there")
		}
		isCompared := !pick.Probe && !pick.Apart && pick.Hint == nil
		if r.hasRead.Load() && isCompared && r.hasSampledPast(id) {
			r.hasHindsight = true
		}
		pick.From = id
		r.deepest = max(r.deepest, tree.Node(id).Depth+1)
		r.picks = append(r.picks, pick)
	}
	return nil
}

func checkedPick(how Pick) (Pick, error) {
	if how.Decisions < 0 {
		return Pick{}, fmt.Errorf("the number of steps is %d, and must be at least 0; 0 runs to the end", how.Decisions)
	}
	if how.Probe && (how.Decisions > 0 || how.Apart) {
		return Pick{}, errors.New("an untrained rollout runs to the end, and gives its node a value: a probe (train=False) takes neither `steps` nor `apart`")
	}
	if err := checkChance(how); err != nil {
		return Pick{}, err
	}
	// A probe keeps no checkpoints, because no branch starts from within it.
	pick := Pick{Decisions: how.Decisions, Keep: !how.Probe, Probe: how.Probe, Apart: how.Apart}
	if how.Chance < 1 {
		pick.Chance = how.Chance
	}
	if isEmpty(how.Hint) {
		return pick, nil
	}
	if err := checkSaid(how.Hint.Say); err != nil {
		return Pick{}, err
	}
	pick.Hint = &rollout.Hint{Begin: how.Hint.Begin, Say: slices.Clone(how.Hint.Say)}
	return pick, nil
}

func isInReply(s *rollout.State) bool {
	for t := range s.Backward() {
		if t.IsReply() {
			return t.LeavesReplyOpen() && len(t.Transition.Observations) == 0
		}
	}
	return false
}

// hasSampledPast reports whether a node below the root already has a continuation with which a new branch would be
// compared. The search's code may have seen that continuation.
func (r *Rounds) hasSampledPast(id NodeID) bool {
	tree := r.view.tree
	return id != Root && slices.ContainsFunc(tree.Node(id).children, func(child NodeID) bool {
		n := tree.Node(child)
		return !n.BeginsApart() && n.Hint() == nil
	})
}

// Begin closes the round, and returns the number of its expansions. turns is the number of turns that a
// rollout is expected to have at most, or 0. A longer path in the tree raises it.
//
// It ends a search that expands more often than the leaves of its budget can have turns. A loop over single steps from
// the root never makes a leaf, so the budget itself would never end it.
func (r *Rounds) Begin(turns int) int {
	most := maxExpansions
	if leaves := r.view.budget.Leaves; leaves > 0 && turns > 0 {
		most = min(most, min(leaves, most)*min(max(turns, r.deepest), most))
	}
	if left := most - r.expansions; len(r.picks) > left {
		r.picks = r.picks[:left]
		r.End()
	}
	r.expansions += len(r.picks)
	return len(r.picks)
}

// End says that the search is over, so that no further round follows.
func (r *Rounds) End() { r.hasEnded = true }

// TakePaths returns the new nodes of each expansion since its last call, in the order of [Rounds.Add].
func (r *Rounds) TakePaths() [][]*Node {
	paths := r.paths
	r.paths = nil
	return paths
}

// MarkRead records that the search's code has read a reward or a value.
func (r *Rounds) MarkRead() { r.hasRead.Store(true) }

// ReadOutcomes reports whether the search's code has read a reward or a value. The rows of its tree are then marked as
// outcome-adaptive.
func (r *Rounds) ReadOutcomes() bool { return r.hasRead.Load() }

// Hindsight reports whether the search's code has read an outcome, and then forked a rollout that had already gone on;
// see [Traits].Hindsight.
func (r *Rounds) Hindsight() bool { return r.hasHindsight }

// Next returns the next expansion of the current round, and false if all have begun. It implements [Selector].
func (r *Rounds) Next() (Pick, bool) {
	if len(r.picks) == 0 {
		return Pick{}, false
	}
	next := r.picks[0]
	r.picks = r.picks[1:]
	return next, true
}

// Applied records the new nodes of an expansion for [Rounds.TakePaths]. It implements [Selector].
func (r *Rounds) Applied(_ Expansion, nodes []*Node) { r.paths = append(r.paths, nodes) }

// Waits reports whether another round can follow. It implements [Waiter].
func (r *Rounds) Waits() bool { return !r.hasEnded }
