package pyregex

import (
	"slices"
	"unicode/utf8"
)

// Matcher matches one pattern at places of one text. It is not safe for concurrent use.
type Matcher struct {
	pattern *Pattern
	text    string
	// failed records the positions at which each choice of the pattern has failed, so that it is not tried there again.
	// Without backreferences, the result of a choice does not depend on how it was reached. passed records successes,
	// but only inside a lookahead or lookbehind.
	failed, passed positions
	path           []frame
	captures       []int
}

// frame is an entry of the stack for backtracking: a choice that was made, or a capture that must be restored.
type frame struct {
	step, pos int32
	// second says that the choice has already switched to its second alternative.
	second bool
}

type positions [][]uint64

func (p positions) has(step, pos int) bool {
	return p[step] != nil && p[step][pos/64]&(1<<(pos%64)) != 0
}

func (m *Matcher) mark(p positions, f frame) {
	if p[f.step] == nil {
		p[f.step] = make([]uint64, len(m.text)/64+1)
	}
	p[f.step][f.pos/64] |= 1 << (f.pos % 64)
}

// Match is a place where a pattern has matched.
type Match struct {
	Start, End int
	// Groups has the text of each named group that took part in the match.
	Groups map[string]string
}

// In returns a matcher that tries the pattern at positions of one text.
func (p *Pattern) In(text string) *Matcher {
	return &Matcher{
		pattern:  p,
		text:     text,
		failed:   make(positions, len(p.steps)),
		passed:   make(positions, len(p.steps)),
		captures: slices.Repeat([]int{-1}, 2*len(p.Names)),
	}
}

// At returns the match that begins at pos. The text before pos still counts for anchors and lookbehinds.
func (m *Matcher) At(pos int) (Match, bool) {
	if pos < len(m.text) && !m.pattern.first[m.text[pos]] {
		return Match{}, false
	}
	end := m.run(m.pattern.start, pos)
	if end < 0 {
		return Match{}, false
	}
	m.path = m.path[:0]
	found := Match{Start: pos, End: end}
	for i, name := range m.pattern.Names {
		from, to := m.captures[2*i], m.captures[2*i+1]
		if to < 0 {
			continue
		}
		if found.Groups == nil {
			found.Groups = map[string]string{}
		}
		found.Groups[name] = m.text[from:to]
		m.captures[2*i+1] = -1
	}
	return found, true
}

// All returns the matches that do not overlap, from left to right. After an empty match it goes on at the next
// character.
func (p *Pattern) All(text string) (all []Match) {
	m := p.In(text)
	for pos := 0; pos <= len(text); {
		found, ok := m.At(pos)
		if ok {
			all = append(all, found)
		}
		pos = max(found.End, After(text, pos))
	}
	return all
}

// After returns where the character at pos ends. At the end of the text, that is one byte further.
func After(text string, pos int) int {
	_, n := utf8.DecodeRuneInString(text[pos:])
	return pos + max(1, n)
}

// run matches the pattern from an instruction and a position on, and returns the end of the match, or -1. After a
// match, its frames are still on the stack for backtracking.
func (m *Matcher) run(at, pos int) int {
	base := len(m.path)
	for {
		s := &m.pattern.steps[at]
		ok := true
		switch s.op {
		case opMatch:
			return pos
		case opCharacter:
			c, n := utf8.DecodeRuneInString(m.text[pos:])
			ok = n > 0 && s.node.class(c)
			pos += n
		case opFork:
			if m.passed.has(at, pos) {
				// This choice has matched here before. A lookahead only asks whether there is a match, so
				// its end does not matter.
				return pos
			}
			ok = !m.failed.has(at, pos)
			if ok {
				m.path = append(m.path, frame{step: int32(at), pos: int32(pos)})
			}
		case opSave:
			m.path = append(m.path, frame{step: int32(at), pos: int32(m.captures[s.other])})
			m.captures[s.other] = pos
		case opAnchor:
			ok = m.isAnchor(s.node.letter, pos)
		case opLook:
			ok = m.looks(s, pos) != s.node.negative
		}
		at = s.next
		if !ok {
			at, pos = m.backtrack(base)
		}
		if at < 0 {
			return -1
		}
	}
}

// backtrack undoes the match up to the latest choice that has an untried alternative, and returns that alternative's
// instruction and position. It looks only at frames above base. at is -1 if no choice is left.
func (m *Matcher) backtrack(base int) (at, pos int) {
	for len(m.path) > base {
		f := &m.path[len(m.path)-1]
		switch s := &m.pattern.steps[f.step]; {
		case s.op == opSave:
			m.captures[s.other] = int(f.pos)
		case f.second:
			m.mark(m.failed, *f)
		default:
			f.second = true
			return s.other, int(f.pos)
		}
		m.path = m.path[:len(m.path)-1]
	}
	return -1, 0
}

// looks reports whether the inside of a lookahead or lookbehind matches.
func (m *Matcher) looks(s *step, pos int) bool {
	for range s.back {
		_, n := utf8.DecodeLastRuneInString(m.text[:pos])
		if n == 0 {
			return false
		}
		pos -= n
	}
	base := len(m.path)
	if m.run(s.other, pos) < 0 {
		return false
	}
	// The successful choices of the lookahead are remembered. Otherwise each marker of a reply would search again for
	// the same far end of the lookahead.
	for _, f := range m.path[base:] {
		m.mark(m.passed, f)
	}
	m.path = m.path[:base]
	return true
}

func (m *Matcher) isAnchor(letter rune, pos int) bool {
	rest := m.text[pos:]
	switch letter {
	case 'A':
		return pos == 0
	case 'Z':
		return rest == ""
	case '$':
		return rest == "" || rest == "\n"
	}
	before, _ := utf8.DecodeLastRuneInString(m.text[:pos])
	after, _ := utf8.DecodeRuneInString(rest)
	isBoundary := IsWord(before) != IsWord(after)
	return isBoundary == (letter == 'b')
}
