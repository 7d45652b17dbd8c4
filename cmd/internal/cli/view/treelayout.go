package view

import "slices"

// A tree grows to the right. Where it would leave the page, its longest way goes down instead, as a trunk. So 100
// probes at each of 16 sentences are 16 lines.
const (
	// treeColumns is the number of boxes that fit side by side.
	treeColumns = 4
	// treeLines is about the number of branches that are shown without a click.
	treeLines = 64
	// fewLeaves is the most leaves that are shown beside a sibling that forks again.
	fewLeaves = 8
	// treeDepth is the most boxes that one page draws below its first one.
	treeDepth = 50
)

// trunk has boxes that are drawn below each other. Each is a child of the one above it.
type trunk []box

// box is an edge with the children that are drawn to its right.
type box struct {
	*edge
	Shown []trunk
	// Bundle is nil if all children are shown.
	Bundle *bundle
}

// bundle has the children that a click shows.
type bundle struct {
	leafCounts
	Trunks []trunk
	// OnPath says that the edge whose text is open is inside.
	OnPath bool
}

// Name says what is inside.
func (b bundle) Name() string {
	switch b.All {
	case b.Probes:
		return plural(b.All, "probe")
	case b.Open:
		return plural(b.All, "edge") + " left open"
	case len(b.Trunks):
		return plural(b.All, "edge")
	}
	return plural(len(b.Trunks), "edge") + " to " + count(b.All) + " leaves"
}

// top returns the edge with which the page of e begins. The last box of one page is the first of the next.
func (e *edge) top() *edge {
	var path []*edge
	for at := e; at != nil; at = at.parent {
		path = append(path, at)
	}
	depth := len(path) - 1
	if e.children == nil {
		depth = max(0, depth-1) // a leaf begins no page
	}
	return path[len(path)-1-depth/treeDepth*treeDepth]
}

// cutBelow removes the edges that are more than some levels below e.
func (e *edge) cutBelow(levels int) {
	if levels == 0 {
		e.Below, e.children = e.height, nil
	}
	for _, child := range e.children {
		child.cutBelow(levels - 1)
	}
}

// layOut places an edge and all below it. lines is the room that each of its leaves has.
func layOut(e *edge, column int, lines float64) (out trunk) {
	goesDown := column+e.height >= treeColumns
	for e != nil {
		var below *edge
		if goesDown {
			below = e.longestChild()
		}
		shown, bundled := e.divide(below, lines)
		b := box{edge: e, Bundle: bundleOf(bundled, column+1)}
		for _, child := range shown {
			b.Shown = append(b.Shown, layOut(child, column+1, lines))
		}
		out = append(out, b)
		e = below
	}
	return out
}

// longestChild returns the child that continues a trunk. It returns nil if several are as long, as in a full tree,
// because equal siblings are easier to compare in one column.
func (e *edge) longestChild() *edge {
	var longest []*edge
	for _, child := range e.children {
		switch {
		case child.isProbe():
		case longest == nil || child.height > longest[0].height:
			longest = []*edge{child}
		case child.height == longest[0].height:
			longest = append(longest, child)
		}
	}
	if len(longest) != 1 {
		return nil
	}
	return longest[0]
}

// isProbe reports whether the edge leads only to probes.
func (e *edge) isProbe() bool { return e.ends.Probes == e.ends.All }

// divide returns the children to the right of an edge: those that are shown at once, and the others.
func (e *edge) divide(below *edge, lines float64) (shown, bundled []*edge) {
	right := slices.DeleteFunc(slices.Clone(e.children), func(child *edge) bool { return child == below })
	leaves, room := 0, 0.0
	for _, child := range right {
		room += lines * float64(child.ends.All)
		if child.height == 0 && !child.isProbe() {
			leaves++
		}
	}
	crowded := leaves > fewLeaves && e.height > 1
	for _, child := range right {
		if child.isProbe() || child.height == 0 && crowded {
			bundled = append(bundled, child)
		} else {
			shown = append(shown, child)
		}
	}
	switch {
	case e.parent != nil && float64(len(shown)) > max(1, room):
		return nil, right
	case len(bundled) == 1:
		return right, nil // a bundle of one saves no line
	}
	return shown, bundled
}

func bundleOf(edges []*edge, column int) *bundle {
	if len(edges) == 0 {
		return nil
	}
	b := &bundle{}
	for _, e := range edges {
		b.add(e.ends)
		b.OnPath = b.OnPath || e.OnPath
	}
	for _, e := range edges {
		b.Trunks = append(b.Trunks, layOut(e, column, treeLines/float64(b.All)))
	}
	return b
}
