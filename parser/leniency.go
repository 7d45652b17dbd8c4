package parser

import (
	"fmt"
	"slices"
	"strings"

	"focus/rollout"
)

// Leniency is the name of a mistake that a parser can tolerate.
type Leniency = rollout.Leniency

const (
	// MissingMarker accepts a complete block without its opening marker, if the block
	// calls only declared tools. If each call has its own end marker, the closing marker
	// of the block may be missing too.
	MissingMarker Leniency = "missing_marker"
	// DuplicateKeys accepts a key or parameter that is written twice and uses the last
	// value.
	DuplicateKeys Leniency = "duplicate_keys"
	// CompleteCalls runs the complete calls of a reply in which another block is closed
	// but cannot be parsed. Calls after that block run only if its end is certain.
	CompleteCalls Leniency = "complete_calls"
)

// leniencies returns all leniencies.
func leniencies() []Leniency { return []Leniency{MissingMarker, DuplicateKeys, CompleteCalls} }

// Accept returns p with leniencies. They are used only if p finds a reply malformed and
// the reply ended by a stop id. The attempts say which leniency was used. A leniency may
// have no effect in a dialect. Accept returns an error for an unknown name, and for a
// parser that reads no calls.
func Accept(p Parser, names ...Leniency) (Parser, error) {
	if len(names) == 0 {
		return p, nil
	}
	for _, n := range names {
		if !slices.Contains(leniencies(), n) {
			return nil, fmt.Errorf("no leniency is called %q (known: %s)", n, join(leniencies()))
		}
	}
	can := p.Abilities()
	if can.calls() == nil {
		return nil, fmt.Errorf("this parser reads no tool calls, so it cannot accept %s", join(names))
	}
	names = slices.Clone(names)
	return changed{p, can, func(s *settings) {
		if s.accept == nil {
			s.accept = names
		}
	}}, nil
}

// Helps reports whether a leniency can have an effect in the dialect of p.
func Helps(p Parser, l Leniency) bool {
	d := p.Abilities().calls()
	return d != nil && (l == DuplicateKeys || slices.Contains(d.helps, l))
}

func join(names []Leniency) string {
	s := make([]string, len(names))
	for i, n := range names {
		s[i] = string(n)
	}
	return strings.Join(s, ", ")
}

// lenience is the state of parsing with leniencies. It is empty without them.
type lenience struct {
	accept []Leniency
	// used are the leniencies that the next calls needed.
	used []Leniency
	// unopened is true while a block without its opening marker is read.
	unopened bool
	// failed are the blocks that were skipped.
	failed []*fault
}

// accepts reports whether a leniency is on.
func (t *turn) accepts(l Leniency) bool { return slices.Contains(t.accept, l) }

// lenient reports whether a mistake is tolerated, and records this for the next calls.
func (t *turn) lenient(l Leniency) bool {
	if !t.accepts(l) {
		return false
	}
	if !slices.Contains(t.used, l) {
		t.used = append(t.used, l)
	}
	return true
}

// closes reads the closing marker of a block. It may be missing if the opening marker is
// missing too, because the calls in the block have their own end markers.
func (t *turn) closes(closing string) bool {
	return t.take(closing) || t.unopened && (t.done() || !isBeginning(t.rest(), closing))
}

// unopened reads a block without its opening marker. It searches for the beginning of the
// block between from and end, the place of a marker that belongs in a block. All tools
// must be declared, because normal text can also mention a tag.
func (m *frame) unopened(t *turn, from, end int) bool {
	at, _ := m.insides.find(t.src, from)
	if at < 0 || at >= end || !t.lenient(MissingMarker) {
		return false
	}
	had, was := len(t.attempts), t.pos
	t.pos, t.unopened = at, true
	f := m.block(t, m.open[0])
	t.unopened = false
	for i := had; i < len(t.attempts) && f == nil; i++ {
		a := &t.attempts[i]
		a.from = max(a.from, at)
		if !t.declared(a.call.Name) {
			f = t.malformed("the tool is not declared")
		}
	}
	if f != nil || t.pos < end {
		t.attempts, t.pos = t.attempts[:had], was
		return false
	}
	t.text(from, at)
	return true
}

// skip records a block with a mistake as a failed attempt, so that the other calls can
// run. A block that is not closed may have been cut, so the whole reply fails. certain
// reports whether the closing marker really ends the block and is not part of a value. If
// it does not, or if certain is nil, nothing after the block is parsed.
func (t *turn) skip(f *fault, closing string, certain func(inside string) bool) *fault {
	if f.status != rollout.ParseMalformed || closing == "" || !t.accepts(CompleteCalls) {
		return f
	}
	at := max(f.from, f.to-1)
	n := strings.Index(t.src[at:], closing)
	if n < 0 {
		return f
	}
	t.used = nil
	t.failed = append(t.failed, f)
	if certain != nil && certain(t.src[f.from:at+n]) {
		t.pos = at + n + len(closing)
	} else {
		t.pos = len(t.src)
	}
	return nil
}

// certain reports whether the closing marker really ends a block with a mistake. inside
// is the text of the block before the marker.
func (m *frame) certain(inside string) bool {
	for _, open := range m.open {
		inside = strings.TrimPrefix(inside, open)
	}
	for _, open := range m.open {
		if strings.Contains(inside, open) {
			return false
		}
	}
	if len(m.ending) == 0 {
		return stringsEnd(inside)
	}
	for _, tag := range slices.Backward(m.ending) {
		var ok bool
		if inside, ok = strings.CutSuffix(strings.TrimRight(inside, blanks), tag); !ok {
			return false
		}
	}
	return true
}

// stringsEnd reports whether every string in broken JSON or Python is closed. A quote
// without its backslash is found by the characters around it.
func stringsEnd(s string) bool {
	before := byte('{')
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case strings.IndexByte(blanks, c) >= 0:
			continue
		case c != '"' && c != '\'':
			before = c
			continue
		case strings.IndexByte("{[(,:=", before) < 0:
			return false
		}
		for i++; i < len(s) && s[i] != c; i++ {
			if s[i] == '\\' {
				i++
			}
		}
		if i >= len(s) {
			return false
		}
		after := strings.TrimLeft(s[i+1:], blanks)
		if after == "" || strings.IndexByte("}]),:", after[0]) < 0 {
			return false
		}
		before = c
	}
	return true
}
