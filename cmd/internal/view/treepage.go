package view

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"focus/dataset"
	"focus/rollout"
)

// treePage is the page of a search tree.
type treePage struct {
	page
	*dataset.TreeView
	Label taskLabel
	Edges []edge
	// Open is the edge whose text is shown, and Beside one of its siblings.
	Open, Beside *edgeText
	Pairs        []stepPair
	// Length is the number of sampled tokens on the longest branch.
	Length int
	Colour string
}

// edge is a line of the outline: the checkpoints between two branches of the tree.
type edge struct {
	*dataset.NodeView
	First, Last int32
	// Depth counts the branches above.
	Depth []struct{}
	// Start and Tokens are where the edge begins on its branch, and how many tokens it adds.
	Start, Tokens, Turns int
	Advantage, Weight    *float32
	Worth                *float64
	Class                string
	Origin               bool
	// Reason is the note of the edge, unless an earlier sibling has the same.
	Reason string
	nodes  []int32
	parent int32
}

// edgeText is the text of an edge.
type edgeText struct {
	*edge
	// Siblings are the other edges from the same checkpoint.
	Siblings []*edge
	Steps    []step
	// Through is a rollout that has the edge.
	Through rollout.RolloutID
}

func (s *Server) treePage(w http.ResponseWriter, a *asked, id string) {
	part, at, err := a.treeAt(id)
	if err != nil {
		s.refuse(w, a.Request, http.StatusNotFound, err)
		return
	}
	view, rows, err := a.TreeAt(part, at)
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	p := treePage{page: s.page(a, "tree of "+visible(string(view.Task))), TreeView: view, Colour: colourAdvantage}
	p.Label = a.Label(&part.Trees[at])
	p.outline()
	form := a.URL.Query()
	p.Open, p.Beside = p.text(a, rows, form.Get("at")), p.text(a, rows, form.Get("x"))
	if p.Open != nil {
		r := rolloutPage{This: column{Steps: p.Open.Steps}}
		if p.Beside != nil {
			r.Beside = &column{Steps: p.Beside.Steps}
		}
		r.pair()
		p.Pairs = r.Pairs
	}
	s.render(w, "tree", p)
}

// IsOpen reports whether the text of an edge is shown.
func (p treePage) IsOpen(e edge) bool { return p.Open != nil && p.Open.Last == e.Last }

// Width is the number of tokens of the longest branch; at least 1.
func (p treePage) Width() int { return max(1, p.Length) }

// treeAt finds a tree by the beginning of its id, or by its task.
func (s *snapshot) treeAt(id string) (*dataset.Part, int, error) {
	for _, p := range s.Parts {
		for i, t := range p.Trees {
			if strings.HasPrefix(string(t.ID), id) || string(t.Task) == id {
				return p, i, nil
			}
		}
	}
	return nil, 0, s.absent("tree", id)
}

// outline makes the lines of the tree, each parent before its children.
func (p *treePage) outline() {
	children := map[int32][]*dataset.NodeView{}
	for _, n := range p.Nodes {
		children[n.Parent] = append(children[n.Parent], n)
	}
	low, high := 0.0, 0.0
	for _, n := range p.Nodes {
		for _, v := range []*float64{n.Value, n.Reward} {
			if v != nil {
				low, high = min(low, *v), max(high, *v)
			}
		}
	}
	var walk func(n *dataset.NodeView, parent int32, depth, start int)
	walk = func(n *dataset.NodeView, parent int32, depth, start int) {
		e := edge{First: n.Node, Depth: make([]struct{}, max(0, depth-1)), Start: start, parent: parent}
		from := n
		for {
			e.nodes = append(e.nodes, n.Node)
			e.Tokens, e.Turns = e.Tokens+int(n.Tokens), e.Turns+int(n.Turns)
			if len(n.Advantages) > 0 {
				e.Advantage, e.Weight = &n.Advantages[len(n.Advantages)-1], &n.Weights[len(n.Weights)-1]
			}
			next := children[n.Node]
			if parent == dataset.NoParent || len(next) != 1 || next[0].Allocator != from.Allocator || next[0].Pass != from.Pass {
				break
			}
			n = next[0]
		}
		e.NodeView, e.Last = n, n.Node
		if e.Worth = n.Reward; e.Worth == nil {
			e.Worth = n.Value
		}
		e.Class = "v-none"
		if e.Worth != nil {
			e.Class = "v" + strconv.Itoa(int(0.5+10*(*e.Worth-low)/max(1e-9, high-low)))
		}
		p.Length = max(p.Length, start+e.Tokens)
		p.Edges = append(p.Edges, e)
		for _, kid := range children[n.Node] {
			walk(kid, n.Node, depth+1, start+e.Tokens)
		}
	}
	for _, root := range children[dataset.NoParent] {
		walk(root, dataset.NoParent, 0, 0)
	}
	origin, noted := map[int32]string{}, map[int32]string{}
	for i := range p.Edges {
		e := &p.Edges[i]
		from := fmt.Sprint(e.Allocator, e.Pass)
		e.Origin = e.Allocator != "" && origin[e.parent] != from
		origin[e.Last] = from
		if e.Note != noted[e.parent] {
			e.Reason, noted[e.parent] = e.Note, e.Note
		}
	}
}

// text returns the text of the edge with a node, or nil.
func (p *treePage) text(a *asked, rows []*dataset.Sample, node string) *edgeText {
	n, err := strconv.Atoi(node)
	if err != nil {
		return nil
	}
	i := slices.IndexFunc(p.Edges, func(e edge) bool { return slices.Contains(e.nodes, int32(n)) })
	if i < 0 {
		return nil
	}
	e := &p.Edges[i]
	out := &edgeText{edge: e}
	for k := range p.Edges {
		if other := &p.Edges[k]; k != i && other.parent == e.parent && e.parent != dataset.NoParent {
			out.Siblings = append(out.Siblings, other)
		}
	}
	c := &talk{why: a.WhyUntrained, tok: a.tok, colour: p.Colour, most: largest(rows), owners: ownersOf(rows), differs: tokenPlace{-1, -1}}
	for _, s := range rows {
		if !slices.Contains(s.Branch, e.Last) {
			continue
		}
		if out.Through != "" && out.Through != s.RolloutID {
			break
		}
		out.Through = s.RolloutID
	}
	var mine []*dataset.Sample
	for _, s := range rows {
		if s.RolloutID == out.Through && out.Through != "" {
			mine = append(mine, s)
		}
	}
	if len(mine) == 0 {
		return out
	}
	c.source = "../text/" + string(out.Through) + "?of="
	for _, st := range c.steps(mine) {
		if slices.Contains(e.nodes, st.Info.Node) {
			out.Steps = append(out.Steps, st)
		}
	}
	return out
}
