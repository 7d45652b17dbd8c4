package pyregex

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Pattern is a compiled regular expression. It is safe for concurrent use.
type Pattern struct {
	// Names has the names of the pattern's named groups.
	Names []string
	steps []step
	start int
	// first is true for each byte with which a match may begin, so that other positions are skipped quickly.
	first [256]bool
}

type op uint8

const (
	opMatch op = iota
	opCharacter
	// opFork is a choice: the match goes on with the step next, and if that fails with the step other.
	opFork
	// opSave records the current position as the start or the end of a named group. The field other is
	// the index of that capture.
	opSave
	opAnchor
	// opLook is a lookahead or lookbehind. Its inner pattern begins at the step other, and is tried back characters
	// before the current position.
	opLook
)

// step is one instruction of a compiled pattern.
type step struct {
	op          op
	next, other int
	back        int
	node        *node
}

// maxSteps is the maximum number of instructions of a pattern, after its counted repeats are written out.
const maxSteps = 20_000

// Compile reads a pattern in Python's syntax.
func Compile(pattern string) (*Pattern, error) {
	r := reader{rest: pattern}
	tree := r.choice()
	if r.rest != "" {
		r.fail(errors.New("a parenthesis closes no group"))
	}
	if r.err != nil {
		return nil, r.err
	}
	p := &Pattern{Names: r.names, steps: []step{{op: opMatch}}}
	p.start = p.compile(tree, 0)
	if p.isFull() {
		return nil, unsupported(fmt.Sprintf("a pattern of more than %d steps", maxSteps))
	}
	p.findFirst(p.start, make([]bool, len(p.steps)))
	return p, nil
}

// Quote returns a pattern that matches just this text.
func Quote(text string) string {
	var b strings.Builder
	for _, c := range text {
		if !IsWord(c) {
			b.WriteByte('\\')
		}
		b.WriteRune(c)
	}
	return b.String()
}

func (p *Pattern) isFull() bool { return len(p.steps) > maxSteps }

func (p *Pattern) add(s step) int {
	p.steps = append(p.steps, s)
	return len(p.steps) - 1
}

// compile appends the instructions for one part of a pattern, and returns the index of the first. After that part has
// matched, the match goes on with the instruction next.
func (p *Pattern) compile(n *node, next int) int {
	switch n.kind {
	case character:
		return p.add(step{op: opCharacter, next: next, node: n})
	case anchor:
		return p.add(step{op: opAnchor, next: next, node: n})
	case look:
		s := step{op: opLook, next: next, other: p.compile(n.parts[0], 0), node: n}
		if n.behind {
			s.back, _ = n.parts[0].width()
		}
		return p.add(s)
	case group:
		end := p.add(step{op: opSave, next: next, other: 2*n.index + 1})
		return p.add(step{op: opSave, next: p.compile(n.parts[0], end), other: 2 * n.index})
	case repeat:
		return p.compileRepeat(n, next)
	case choice:
		rest := p.compile(n.parts[len(n.parts)-1], next)
		for i := len(n.parts) - 2; i >= 0; i-- {
			rest = p.add(step{op: opFork, next: p.compile(n.parts[i], next), other: rest})
		}
		return rest
	}
	for _, v := range slices.Backward(n.parts) {
		next = p.compile(v, next)
	}
	return next
}

func (p *Pattern) compileRepeat(n *node, after int) int {
	fork := func(more int) step {
		if n.lazy {
			return step{op: opFork, next: after, other: more}
		}
		return step{op: opFork, next: more, other: after}
	}
	first := after
	if n.most < 0 {
		first = p.add(step{})
		loop := fork(p.compile(n.parts[0], first))
		p.steps[first] = loop
	}
	for i := n.least; i < n.most && !p.isFull(); i++ {
		first = p.add(fork(p.compile(n.parts[0], first)))
	}
	for i := 0; i < n.least && !p.isFull(); i++ {
		first = p.compile(n.parts[0], first)
	}
	return first
}

// findFirst marks the bytes with which a match can begin from a given instruction on. It may mark too many.
func (p *Pattern) findFirst(at int, seen []bool) {
	if seen[at] {
		return
	}
	seen[at] = true
	switch s := p.steps[at]; s.op {
	case opMatch, opCharacter:
		for b := range p.first {
			if s.op == opMatch || b >= utf8.RuneSelf || s.node.class(rune(b)) {
				p.first[b] = true
			}
		}
	case opFork:
		p.findFirst(s.next, seen)
		p.findFirst(s.other, seen)
	default:
		p.findFirst(s.next, seen)
	}
}
