package engine

import (
	"errors"

	"focus/agent"
	"focus/internal/turn/hint"
	"focus/rollout"
	"focus/search"
)

// hintAt names a hint, and the node at which it was given.
type hintAt struct {
	start search.NodeID
	key   string
}

// statesByHint divides the states of a tree into the states without a hint, and the others by the last hint on their
// path from the root.
func statesByHint(t *search.Tree) (plain []*rollout.State, hinted map[hintAt][]*rollout.State) {
	hinted = map[hintAt][]*rollout.State{}
	last := map[search.NodeID]hintAt{}
	for n := range t.Nodes() {
		at := last[n.Parent]
		if h := n.Hint(); h != nil {
			at = hintAt{n.Parent, hint.Key(h)}
		}
		if at == (hintAt{}) {
			plain = append(plain, &n.State)
			continue
		}
		last[n.ID] = at
		hinted[at] = append(hinted[at], &n.State)
	}
	return plain, hinted
}

// checkHint returns an error if a player has played an expansion without its hint.
func checkHint(x *agent.Expansion, path []agent.Checkpoint) error {
	if h := x.Hint; h != nil && path[len(path)-1].State.Hint != h {
		return errors.New("t.expand: this player takes no `begin` or `say`: let it pass its expansion on to Agent.Play")
	}
	return nil
}
