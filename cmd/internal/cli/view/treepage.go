package view

import (
	"html/template"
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
	// Drawing begins with the root, or in a deep tree with a child of Above.
	Drawing template.HTML
	Above   *edge
	Leaves  leafCounts
	Legend  legend
	// Open is the edge whose text is shown, and Beside one of its siblings.
	Open, Beside *edgeText
	Part         pagePart
}

// legend says which terms the drawing has. The page explains only these.
type legend struct{ Estimates, Unmeasured, Apart, Folds bool }

func legendOf(edges map[int32]*edge) (out legend) {
	for _, e := range edges {
		out.Estimates = out.Estimates || e.Worth != nil && e.Worth.source == fromModel
		out.Unmeasured = out.Unmeasured || e.Node != 0 && e.Change == nil
		out.Apart = out.Apart || e.First.Apart
		out.Folds = out.Folds || e.Folds > 0
	}
	return out
}

// edgeText is the text of an edge.
type edgeText struct {
	*edge
	// Siblings are the other edges from the same checkpoint.
	Siblings []*edge
	Steps    []step
	// Through is a rollout that has the edge. If there is none, Added has the text that the edge added to the context.
	Through rollout.RolloutID
	Added   string
}

func (s *Server) treePage(w http.ResponseWriter, a *asked, id string) {
	part, at, err := a.treeAt(id)
	if err != nil {
		s.refuse(w, a.Request, http.StatusNotFound, err)
		return
	}
	view, rows, err := part.treeView(at)
	if err != nil {
		s.refuse(w, a.Request, http.StatusInternalServerError, err)
		return
	}
	p := treePage{page: s.page(a, "tree of "+visible(string(view.Task))), TreeView: view, Label: a.Label(&part.head.Trees[at])}
	texts := edgeTextsOf(a.tok, view.Nodes, rows)
	edges := edgeBuilder{values: valuesOf(view.Nodes), texts: texts, why: a.WhyUntrained, successes: successesOf(part, at)}.build(view.Nodes)
	textOf := func(key string) *edgeText {
		node, err := strconv.ParseInt(a.URL.Query().Get(key), 10, 32)
		if err != nil || edges[int32(node)] == nil {
			return nil
		}
		return edges[int32(node)].wholeText(a, part, rows, texts)
	}
	p.Open, p.Beside = textOf("at"), textOf("x")
	if p.Open != nil {
		p.Open.Current = true
		for e := p.Open.edge; e != nil; e = e.parent {
			e.OnPath = true
		}
	}
	if root := edges[0]; root != nil {
		p.Leaves, p.Legend = root.ends, legendOf(edges)
		top := root
		if p.Open != nil {
			top = p.Open.top()
		}
		p.Above = top.parent
		top.cutBelow(treeDepth)
		p.Drawing, err = fragment("trunk", layOut(top, 0, treeLines/float64(top.ends.All)))
	}
	if p.Open != nil && err == nil {
		pairs := pairing{this: p.Open.Steps, ended: "the edge ends here"}
		if p.Beside != nil {
			pairs.beside, pairs.two = p.Beside.Steps, true
		}
		p.Part, err = pairs.items().part(a.URL.Query(), max(partBytes/4, partBytes-len(p.Drawing)))
	}
	s.renderPart(w, a, "tree", p, err)
}

// successesOf says of the last node of each rollout of a tree whether it is a success.
func successesOf(part *packed, tree int) map[int32]bool {
	out := map[int32]bool{}
	for _, e := range part.entries() {
		if int(e.Tree) == tree {
			out[e.Node] = e.Success()
		}
	}
	return out
}

// treeAt finds a tree by the beginning of its id, or by its task.
func (s *snapshot) treeAt(id string) (*packed, int, error) {
	// In a training, the whole id of one tree can be the beginning of another, which has a tag.
	for _, matches := range []func(p *packed, tree int) bool{
		func(p *packed, i int) bool { return string(p.head.Trees[i].ID) == id },
		func(p *packed, i int) bool { return !p.isHidden(int32(i)) && string(p.head.Trees[i].Task) == id },
		func(p *packed, i int) bool { return strings.HasPrefix(string(p.head.Trees[i].ID), id) },
	} {
		for _, p := range s.Parts {
			for i := range p.head.Trees {
				if matches(p, i) {
					return p.showing(int32(i)), i, nil
				}
			}
		}
	}
	return nil, 0, s.absent("tree", id)
}

// wholeText returns the turns of the edge.
func (e *edge) wholeText(a *asked, part *packed, rows []*dataset.Sample, texts edgeTexts) *edgeText {
	out := &edgeText{edge: e}
	if e.parent != nil {
		out.Siblings = slices.DeleteFunc(slices.Clone(e.parent.children), func(other *edge) bool { return other == e })
	}
	first := slices.IndexFunc(rows, func(s *dataset.Sample) bool { return slices.Contains(s.Branch, e.Node) })
	if first < 0 {
		out.Added = texts.added(e.nodes)
		return out
	}
	out.Through = rows[first].RolloutID
	mine := slices.DeleteFunc(slices.Clone(rows), func(s *dataset.Sample) bool { return s.RolloutID != out.Through })
	c := &talk{why: a.WhyUntrained, tok: a.tok, colour: colourAdvantage, most: largest(rows), owners: ownersOf(rows), differs: tokenPlace{-1, -1}}
	c.successes = rowsOfSuccesses(part, rows)
	c.source = "../text/" + string(out.Through) + "?of="
	out.Steps = slices.DeleteFunc(c.steps(mine), func(st step) bool { return !slices.Contains(e.nodes, st.Info.Node) })
	return out
}
