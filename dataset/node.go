package dataset

import (
	"time"

	"focus/rollout"
)

// NoParent is the parent of the root.
const NoParent int32 = -1

// Statuses of a node where no rollout ended. If one ended, the status is its
// stop reason, or "failed:" and the cause after a failure of the
// infrastructure.
const (
	// StatusOpen: the search could have continued from here, but did not.
	StatusOpen = "open"
	// StatusExpanded: the search continued from here.
	StatusExpanded = "expanded"
)

// Node is a row of `nodes`: a checkpoint of a search tree and the edge that
// leads to it.
type Node struct {
	Node   int32          `json:"node"`
	Parent int32          `json:"parent"`
	Tree   rollout.TreeID `json:"tree"`
	// Depth is the number of edges from the root.
	Depth int32 `json:"depth"`
	// IDs are the tokens that the edge added. A turn adds the tokens after the
	// previous turn if its prompt continues that turn's context. Otherwise it
	// adds its whole context. So the edges of a branch together have the same
	// tokens as the rows of its rollout.
	IDs []rollout.TokenID `json:"ids"`
	// The fields from Visits to Pass come from the search. Nil and empty mean
	// that there is no value.
	Visits int32    `json:"visits"`
	Value  *float64 `json:"value"`
	Prior  *float64 `json:"prior"`
	// Reward of the rollout that ended here, if any.
	Reward    *float64 `json:"reward"`
	Proposal  string   `json:"proposal"`
	Allocator string   `json:"allocator"`
	Pass      int32    `json:"pass"`
	// Tokens is the number of sampled ids of the edge, and Turns its number of
	// turns.
	Tokens int32  `json:"tokens"`
	Turns  int32  `json:"turns"`
	Status string `json:"status"`
	// Server sampled the edge. Several names are separated by commas.
	Server string `json:"server"`
	// Started is when the first request of the edge was sent; zero if unknown.
	Started  time.Time     `json:"started"`
	Generate time.Duration `json:"generate_ns"`
	Apply    time.Duration `json:"apply_ns"`
	// Note says why the search chose this edge, for people. It can be empty.
	Note string `json:"note"`
	// Pictures has the pictures among IDs, in order.
	Pictures []PictureSpan `json:"pictures,omitempty"`
}

// bytes estimates the size of the row in a batch.
func (n *Node) bytes() int {
	return 160 + 4*len(n.IDs) + len(n.Tree) + len(n.Proposal) + len(n.Allocator) + len(n.Status) + len(n.Server) + len(n.Note) + pictureBytes*len(n.Pictures)
}
