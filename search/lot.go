package search

import (
	"errors"
	"fmt"
	"strconv"

	"focus/rollout"
)

// minChance is the smallest chance of a lot. A survivor weighs 1/chance, so a smaller one would let a single rollout
// decide a whole batch.
const minChance = 0.001

// checkChance returns an error if a pick cannot have its [Pick].Chance.
func checkChance(how Pick) error {
	switch {
	case how.Chance == 0 || how.Chance == 1:
		return nil
	case !(how.Chance >= minChance && how.Chance < 1):
		return fmt.Errorf("the chance is %v, and must be from %v to 1", how.Chance, minChance)
	case how.Probe || how.Apart || !isEmpty(how.Hint):
		return errors.New("`chance` only stops a path that goes on as it is: it takes no `apart`, `begin` or `say`, and no probe (train=False)")
	}
	return nil
}

// drawLot reports whether the lot stops an expansion. It depends only on the seed, the tree and the ticket.
func (s *Search) drawLot(pick Pick, ticket int) (stops bool) {
	if pick.Chance == 0 || s.cfg.SparesAll {
		return false
	}
	return s.view.Rand("lot "+strconv.Itoa(ticket)).Float64() >= pick.Chance
}

// Stop returns the only checkpoint of an expansion that is [Expansion].Stopped. from is the state of its node.
func (x Expansion) Stop(from rollout.State) Checkpoint {
	from.Branch = x.Branch
	// The session stays with the node, from which other branches may start.
	from.Env = nil
	from.Workspace = nil
	return Checkpoint{State: from.Ended(rollout.StopLot, nil)}
}

// Chance returns the chance with which a lot has let the edge into the node be played, or 0 if there was no lot. Only
// the first edge of an expansion has it.
func (n *Node) Chance() float64 {
	if n.Parent != n.Expansion.From {
		return 0
	}
	return n.Expansion.Chance
}

// Stopped reports whether the lot of [Fork].Chance has ended the rollout here. The node then has no turn.
func (n *FuncNode) Stopped() bool { return n.node.Expansion.Stopped }
