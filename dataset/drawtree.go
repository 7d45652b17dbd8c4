package dataset

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"focus/internal/text/figures"
)

// Drawing says how a tree is drawn for a person.
type Drawing struct {
	// Width is the most columns of a line; 0 is no limit.
	Width int
	// Color marks rewards and failures with ANSI colours.
	Color bool
	// All draws each checkpoint on its own line. Without it, checkpoints without
	// branches between them share a line.
	All bool
}

// WriteText draws the tree with one line for each edge: its turns and sampled
// tokens, the value V, the advantage A and the weight w of its tokens, and how
// the rollout ended.
func (d Drawing) WriteText(w io.Writer, v *TreeView) error {
	p := &pen{Drawing: d, solvedAbove: v.solvedAbove, children: map[int32][]*NodeView{}, rollouts: map[int32]int{}}
	for _, n := range v.Nodes {
		p.children[n.Parent] = append(p.children[n.Parent], n)
	}
	// A child has a higher number than its parent, so its count is complete when it is added.
	for _, n := range slices.Backward(v.Nodes) {
		if n.endsRollout() {
			p.rollouts[n.Node]++
		}
		p.rollouts[n.Parent] += p.rollouts[n.Node]
	}
	p.head(v)
	for _, root := range p.children[NoParent] {
		p.line("", edge{root}, nil)
		p.below(root, "")
	}
	_, err := io.WriteString(w, p.b.String())
	return err
}

// pen draws one tree.
type pen struct {
	Drawing
	b        strings.Builder
	children map[int32][]*NodeView
	// rollouts counts the rollouts that go through each node.
	rollouts map[int32]int
	// solvedAbove is that of the [TreeView].
	solvedAbove float64
}

// edge has consecutive checkpoints without branches between them.
type edge []*NodeView

func (e edge) last() *NodeView { return e[len(e)-1] }

func (n *NodeView) endsRollout() bool { return n.Rollout != "" || failedStatus(n.Status) }

func (p *pen) head(v *TreeView) {
	p.plain("tree %s of task %s, group %s", v.Tree, orNone(string(v.Task)), orNone(string(v.Group)))
	p.plain("strategy %s, estimator %s", orNone(v.Strategy), orNone(v.Estimator))
	var turns, tokens, ends, scored, trained int
	sum := 0.0
	for _, n := range v.Nodes {
		turns, tokens = turns+int(n.Turns), tokens+int(n.Tokens)
		if n.endsRollout() {
			ends++
		}
		if n.Rollout != "" && n.Invalid == "" {
			trained++
		}
		if n.Reward != nil && cmp.Or(n.role, figures.Counted) == figures.Counted {
			scored, sum = scored+1, sum+*cmp.Or(n.estimatedReward, n.Reward)
		}
	}
	text := fmt.Sprintf("%d rollouts, %d trained; %d scored", ends, trained, scored)
	if scored > 0 {
		text += ", mean reward " + figures.Reward(sum/float64(scored))
	}
	if scored > 0 && ends > scored {
		text += fmt.Sprintf(", %d left out", ends-scored)
	}
	text += fmt.Sprintf("; %d turns, %d sampled tokens", turns, tokens)
	if v.OutcomeAdaptive {
		text += "; search used rewards or values"
	}
	if v.ZeroSpread {
		text += "; zero variance"
	}
	p.plain("%s", text)
	p.plain("")
}

func orNone(s string) string {
	if s == "" {
		return "unknown"
	}
	return s
}

// below draws everything below a checkpoint.
func (p *pen) below(n *NodeView, indent string) {
	kids := p.children[n.Node]
	for i, kid := range kids {
		run := p.run(kid)
		joint, rest := "├─ ", "│  "
		if i == len(kids)-1 {
			joint, rest = "└─ ", "   "
		}
		p.line(indent+joint, run, n)
		p.below(run.last(), indent+rest)
	}
}

// run returns the checkpoints from n to the next branch, or to the next event
// that needs its own line.
func (p *pen) run(n *NodeView) edge {
	out := edge{n}
	for !p.All {
		kids := p.children[out.last().Node]
		if len(kids) != 1 || !sameOrigin(kids[0], n) || kids[0].Apart || kids[0].Hinted {
			break
		}
		out = append(out, kids[0])
	}
	return out
}

func sameOrigin(a, b *NodeView) bool {
	return a.Allocator == b.Allocator && a.Pass == b.Pass && a.Proposal == b.Proposal
}

func (p *pen) line(indent string, e edge, parent *NodeView) {
	l := &line{left: p.Width, color: p.Color}
	if room := max(1, p.Width/2); p.Width > 0 && len([]rune(indent)) > room {
		r := []rune(indent)
		indent = "…" + string(r[len(r)-room+1:])
	}
	l.put("", "%s", indent)
	l.put(dim, "#%d", e[0].Node)
	if len(e) > 1 {
		l.put(dim, "…%d", e.last().Node)
	}
	if parent != nil {
		p.describe(l, e, parent)
	} else {
		e.last().writeValue(l)
		l.put("", "  %s", counted(p.rollouts[e.last().Node], "rollout"))
		if n := e.last().Folds; n > 0 {
			l.put("", "  %s", counted(n, "fold"))
		}
	}
	p.b.WriteString(strings.TrimRight(l.b.String(), " ") + "\n")
}

func (p *pen) plain(format string, args ...any) {
	l := &line{left: p.Width}
	l.put("", format, args...)
	p.b.WriteString(l.b.String() + "\n")
}

// describe writes the line of an edge, with the most important things first.
func (p *pen) describe(l *line, e edge, parent *NodeView) {
	end := e.last()
	var turns, tokens, folds, rejected, failed int
	for _, n := range e {
		turns, tokens = turns+int(n.Turns), tokens+int(n.Tokens)
		folds, rejected, failed = folds+n.Folds, rejected+n.RejectedFolds, failed+n.FailedCalls
	}
	l.put("", "  %s, %s", counted(turns, "turn"), counted(tokens, "token"))
	p.ending(l, end)
	if end.Reward == nil {
		end.writeValue(l)
	}
	l.span("A", e, func(n *NodeView) []float32 { return n.Advantages })
	l.span("w", e, func(n *NodeView) []float32 { return n.Weights })
	for _, c := range []struct {
		n    int
		what string
	}{{folds, "fold"}, {rejected, "rejected fold"}, {failed, "failed call"}} {
		if c.n > 0 {
			l.put("", "  %s", counted(c.n, c.what))
		}
	}
	l.number("P", e[0].Prior)
	if (!sameOrigin(e[0], parent) || e[0].Apart || e[0].Hinted) && e[0].Allocator != "" {
		l.put(dim, "  by %s, pass %d", e[0].Allocator, e[0].Pass)
		if e[0].Proposal != "" && e[0].Proposal != "anchor" {
			l.put(dim, ", sampling %s", e[0].Proposal)
		}
		if e[0].Note != "" {
			l.put(dim, ": %.80s", oneLine(strings.Join(strings.Fields(e[0].Note), " ")))
		}
	}
	if end.Rollout != "" {
		l.put(dim, "  rollout %.8s", string(end.Rollout))
	}
}

// ending writes how the rollout ended here, or else how many rollouts go on from here.
func (p *pen) ending(l *line, n *NodeView) {
	switch {
	case failedStatus(n.Status):
		l.put(yellow, "  %s", n.Status)
		return
	case n.Status == StatusOpen:
		l.put(dim, "  left open")
	case n.Status == StatusExpanded:
		l.put(dim, "  %s", counted(p.rollouts[n.Node], "rollout"))
	default:
		l.put("", "  %s", n.Status)
	}
	if n.Reward != nil {
		color := green
		if *n.Reward <= p.solvedAbove {
			color = red
		}
		l.put(color, ", reward %s", figures.Reward(*n.Reward))
	}
	if n.Invalid != "" {
		l.put(yellow, ", not trained: %s", n.Invalid)
	}
}

// counted returns a number with its noun.
func counted(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}

// ANSI colours.
const (
	dim    = "\x1b[2m"
	red    = "\x1b[31m"
	green  = "\x1b[32m"
	yellow = "\x1b[33m"
	plain  = "\x1b[0m"
)

// line is a line that is being written. Text that does not fit is left out.
type line struct {
	b     strings.Builder
	color bool
	left  int // free columns; 0 at the start means no limit
	used  int
	full  bool
}

func (l *line) put(color, format string, args ...any) {
	if l.full = l.full || l.left > 0 && l.used >= l.left; l.full {
		return
	}
	text := strings.Map(printable, strings.ReplaceAll(fmt.Sprintf(format, args...), "\t", " "))
	if r := []rune(text); l.left > 0 && l.used+len(r) > l.left {
		text, l.full = string(r[:max(0, l.left-l.used-1)])+"…", true
	}
	l.used += len([]rune(text))
	if l.color && color != "" {
		text = color + text + plain
	}
	l.b.WriteString(text)
}

// number writes a value if there is one.
func (l *line) number(name string, v *float64) {
	if v != nil {
		l.put("", "  %s %s", name, figures.Reward(*v))
	}
}

// span writes the range of a number over the turns of an edge.
func (l *line) span(name string, e edge, of func(*NodeView) []float32) {
	var all []float32
	for _, n := range e {
		all = append(all, of(n)...)
	}
	if len(all) == 0 {
		return
	}
	least, most := figures.Short(float64(slices.Min(all))), figures.Short(float64(slices.Max(all)))
	if least == most {
		l.put("", "  %s %s", name, least)
		return
	}
	l.put("", "  %s %s to %s", name, least, most)
}
