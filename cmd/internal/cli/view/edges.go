package view

import (
	"fmt"
	"slices"
	"strings"

	"focus/dataset"
)

// edge is a box of the drawing: the nodes from one fork or measured value to the next.
type edge struct {
	// NodeView is the last node, and First the first one.
	*dataset.NodeView
	First *dataset.NodeView
	// Text is the start of what the model wrote.
	Text excerpts
	// These count for all nodes of the edge.
	Tokens, Turns, Folds int
	// Advantage and Weight are empty if no estimator ran.
	Advantage, Weight byTurn
	// Worth is the value after the edge. It and Change are nil if nothing has measured them.
	Worth  *nodeValue
	Change *valueChange
	// Reason is the note of the edge, unless the sibling before it has the same.
	Reason string
	// Untrained says why the rollout that ends here is not trained.
	Untrained string
	// Current marks the edge whose text is open, and OnPath also those that lead to it.
	Current, OnPath bool
	// Below counts the levels below the edge that the page leaves out.
	Below int

	nodes    []int32
	parent   *edge
	children []*edge
	// height counts the edges on the longest way down, without this one.
	height int
	ends   leafCounts
}

// byTurn has a number for each turn of an edge.
type byTurn []float32

// Fixed writes the range of the numbers with two decimals, and Short with three digits as focus inspect does.
func (b byTurn) Fixed() string { return b.write(func(x any) string { return fixed(2, x) }) }
func (b byTurn) Short() string { return b.write(short) }

func (b byTurn) write(format func(any) string) string {
	text, most := format(slices.Min(b)), format(slices.Max(b))
	if text != most {
		text += " to " + most
	}
	return strings.ReplaceAll(" "+text, " -", " −")[1:]
}

// leafCounts counts the leaves below some edges.
type leafCounts struct{ All, Probes, Open, Scored, Successes int }

func (c *leafCounts) add(other leafCounts) {
	c.All += other.All
	c.Probes += other.Probes
	c.Open += other.Open
	c.Scored += other.Scored
	c.Successes += other.Successes
}

// Name has the numbers of the first and the last node.
func (e *edge) Name() string {
	if len(e.nodes) == 1 {
		return fmt.Sprint("#", e.Node)
	}
	return fmt.Sprintf("#%d–%d", e.First.Node, e.Node)
}

// RolloutCount counts the rollouts that go through the edge.
func (e *edge) RolloutCount() int { return e.ends.All - e.ends.Open }

// edgeBuilder joins the nodes of a tree to edges.
type edgeBuilder struct {
	values    treeValues
	texts     edgeTexts
	why       func(invalid string) string
	successes map[int32]bool
	children  map[int32][]*dataset.NodeView
	// edges has the edge of each node.
	edges map[int32]*edge
}

// build returns the edge of each node. The root is an edge of its own.
func (b edgeBuilder) build(nodes []*dataset.NodeView) map[int32]*edge {
	b.children, b.edges = map[int32][]*dataset.NodeView{}, map[int32]*edge{}
	for _, n := range nodes {
		b.children[n.Parent] = append(b.children[n.Parent], n)
	}
	for _, root := range b.children[dataset.NoParent] {
		b.subtree(root)
	}
	return b.edges
}

func (b edgeBuilder) subtree(first *dataset.NodeView) *edge {
	e := b.edgeFrom(first)
	noted := ""
	for _, n := range b.children[e.Node] {
		child := b.subtree(n)
		child.parent = e
		if n.Note != noted {
			child.Reason, noted = n.Note, n.Note
		}
		e.children = append(e.children, child)
		e.height = max(e.height, child.height+1)
		e.ends.add(child.ends)
	}
	if e.children == nil {
		one := map[bool]int{true: 1}
		e.ends = leafCounts{1, one[e.Probe], one[e.Status == dataset.StatusOpen], one[e.Reward != nil], one[b.successes[e.Node]]}
	}
	return e
}

func (b edgeBuilder) edgeFrom(first *dataset.NodeView) *edge {
	e := &edge{First: first}
	for n := first; n != nil; n = b.next(n) {
		b.edges[n.Node] = e
		e.NodeView = n
		e.nodes = append(e.nodes, n.Node)
		e.Tokens += int(n.Tokens)
		e.Turns += int(n.Turns)
		e.Folds += n.Folds
		e.Advantage = append(e.Advantage, n.Advantages...)
		e.Weight = append(e.Weight, n.Weights...)
	}
	e.Text = b.texts.start(e.nodes)
	e.Worth = b.values.at[e.Node]
	e.Change = b.values.change(first.Parent, e.Node)
	e.Untrained = b.why(e.Invalid)
	return e
}

// next returns the node that continues the edge of n, or nil.
func (b edgeBuilder) next(n *dataset.NodeView) *dataset.NodeView {
	children := b.children[n.Node]
	if n.Parent == dataset.NoParent || len(children) != 1 || b.values.at[n.Node] != nil {
		return nil
	}
	if next := children[0]; next.Allocator == n.Allocator && next.Pass == n.Pass && next.Note == "" && !next.Apart {
		return next
	}
	return nil
}
