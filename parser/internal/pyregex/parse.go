package pyregex

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"focus/internal/text/lazyregexp"
)

type kind uint8

const (
	character kind = iota
	sequence
	choice
	repeat
	group
	anchor
	look
)

// node is a node in the syntax tree of a pattern.
type node struct {
	kind  kind
	parts []*node
	class class
	// least and most are the minimum and the maximum count of a repeat. most is negative if there is no maximum.
	least, most int
	lazy        bool
	// index is the number of a named group.
	index int
	// letter says which anchor this is: A, Z, $, b or B.
	letter           rune
	behind, negative bool
}

// maxDepth is how deep groups may be nested.
const maxDepth = 100

// reader parses the text of a pattern into a syntax tree. After the first error it reads nothing more.
type reader struct {
	rest         string
	names        []string
	depth, looks int
	// inside has the numbers of the named groups that enclose the current position.
	inside []int
	err    error
}

func (r *reader) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.rest = ""
}

func (r *reader) lacks(feature string) { r.fail(unsupported(feature)) }

func unsupported(feature string) error { return fmt.Errorf("focus does not support %s", feature) }

func (r *reader) take(prefix string) (found bool) {
	r.rest, found = strings.CutPrefix(r.rest, prefix)
	return found
}

func (r *reader) next() rune {
	c, n := utf8.DecodeRuneInString(r.rest)
	if n == 0 {
		r.fail(errors.New("the pattern ends inside a group, a class or an escape"))
	}
	r.rest = r.rest[n:]
	return c
}

func (r *reader) choice() *node {
	n := &node{kind: choice, parts: []*node{r.sequence()}}
	for r.take("|") {
		n.parts = append(n.parts, r.sequence())
	}
	return n
}

func (r *reader) sequence() *node {
	n := &node{kind: sequence}
	for r.rest != "" && r.rest[0] != '|' && r.rest[0] != ')' {
		n.parts = append(n.parts, r.repeated(r.atom()))
	}
	return n
}

var (
	counts = lazyregexp.New(`^\{(?:(\d+)|(\d*),(\d*))\}`)
	fuzzy  = lazyregexp.New(`^\{[\d<=+,]*[deis][\d<=+,deis]*[:}]`)
)

// repeated reads the quantifier after an atom, if there is one.
func (r *reader) repeated(atom *node) *node {
	n := &node{kind: repeat, parts: []*node{atom}, most: -1}
	count := counts.FindStringSubmatch(r.rest)
	switch {
	case r.take("*"):
	case r.take("+"):
		n.least = 1
	case r.take("?"):
		n.most = 1
	case count != nil:
		r.take(count[0])
		// A number that is too large becomes the largest int, and the pattern is then refused for its size.
		n.least, _ = strconv.Atoi("0" + count[1] + count[2])
		if most := count[1] + count[3]; most != "" {
			n.most, _ = strconv.Atoi(most)
		}
	case fuzzy.MatchString(r.rest):
		r.lacks("fuzzy matching, such as {e<=1}")
	default:
		return atom
	}
	n.lazy = r.take("?")
	shortest, _ := atom.width()
	switch {
	case r.take("+"):
		r.lacks("a possessive quantifier, such as *+")
	case n.most >= 0 && n.most < n.least:
		r.fail(errors.New("the first number of a repeat is larger than the second"))
	case shortest == 0 && n.most != 1:
		r.lacks("a repeat of something that can be empty, such as (a*)*")
	}
	return n
}

func (r *reader) atom() *node {
	if strings.IndexByte("*+?", r.rest[0]) >= 0 || counts.MatchString(r.rest) {
		r.fail(errors.New("a quantifier has nothing to repeat"))
	}
	switch c := r.next(); c {
	case '(':
		return r.group()
	case '[':
		return &node{class: r.class()}
	case '.':
		return &node{class: func(rune) bool { return true }}
	case '^':
		return &node{kind: anchor, letter: 'A'}
	case '$':
		return &node{kind: anchor, letter: '$'}
	case '\\':
		if r.rest != "" && strings.IndexByte("AZbB", r.rest[0]) >= 0 {
			return &node{kind: anchor, letter: r.next()}
		}
		set, _ := r.escape()
		return &node{class: set}
	default:
		return &node{class: only(c)}
	}
}

// group parses a group of a pattern, after its opening parenthesis.
func (r *reader) group() *node {
	n := &node{kind: sequence}
	switch {
	case r.take("?="):
		n = &node{kind: look}
	case r.take("?!"):
		n = &node{kind: look, negative: true}
	case r.take("?<="):
		n = &node{kind: look, behind: true}
	case r.take("?<!"):
		n = &node{kind: look, behind: true, negative: true}
	case r.take("?P<"), r.take("?<"):
		n = &node{kind: group, index: r.name()}
	case r.take("?:"), r.take("?s:"):
	case r.take("?s)"):
		// The flag (?s) changes nothing, because DOTALL is always on.
		return n
	case r.take("?P="):
		r.lacks("a backreference, such as (?P=name)")
	case r.take("?>"):
		r.lacks("an atomic group, (?>")
	case r.take("?("):
		r.lacks("a conditional group, (?(")
	case r.take("?"):
		r.lacks(fmt.Sprintf("the flag or group (?%c", r.next()))
	}
	r.depth++
	if r.depth > maxDepth {
		r.lacks(fmt.Sprintf("groups that are nested more than %d deep", maxDepth))
	}
	outer, outerGroups := r.looks, r.inside
	if n.kind == group {
		if slices.Contains(r.inside, n.index) {
			r.lacks("a group inside a group of the same name")
		}
		r.inside = append(r.inside, n.index)
	}
	if n.kind == look {
		r.looks++
	}
	n.parts = []*node{r.choice()}
	// This consumes the closing parenthesis of the group.
	r.next()
	r.looks, r.inside = outer, outerGroups
	r.depth--
	if shortest, longest := n.parts[0].width(); n.behind && shortest != longest {
		r.lacks("a lookbehind of varying length")
	}
	return n
}

// name reads the name of a group and returns its number. Groups with the same name share it.
func (r *reader) name() int {
	name, rest, _ := strings.Cut(r.rest, ">")
	r.rest = rest
	if name == "" || strings.ContainsFunc(name, not(IsWord)) {
		r.fail(fmt.Errorf("%.40q is not the name of a group", name))
	}
	if r.looks > 0 {
		r.lacks("a named group inside a lookahead or lookbehind")
	}
	if !slices.Contains(r.names, name) {
		r.names = append(r.names, name)
	}
	return slices.Index(r.names, name)
}

// class parses a set of characters such as [a-z], after its opening bracket.
func (r *reader) class() class {
	negated := r.take("^")
	var members []class
	for r.err == nil && (len(members) == 0 || !r.take("]")) {
		set, low := r.member()
		if low >= 0 && !strings.HasPrefix(r.rest, "-]") && r.take("-") {
			_, high := r.member()
			if high < low {
				r.lacks("a range whose end is a class or lies before its start")
			}
			set = between(low, high)
		}
		members = append(members, set)
	}
	if negated {
		return not(union(members))
	}
	return union(members)
}

// member parses one character or escape inside the brackets of a set. single is that character, or -1 for
// an escape such as \w.
func (r *reader) member() (set class, single rune) {
	if r.take("[:") {
		r.lacks("a POSIX class, such as [:alpha:]")
	}
	c := r.next()
	if c == '\\' {
		return r.escape()
	}
	return only(c), c
}

// escape parses an escape after its backslash. single is the character that it stands for, or -1 for an
// escape such as \w.
func (r *reader) escape() (set class, single rune) {
	c := r.next()
	if set := namedClass(c); set != nil {
		return set, -1
	}
	control := strings.IndexRune("abfnrtv", c)
	hex := strings.IndexRune("xuU", c)
	switch {
	case control >= 0:
		c = rune("\a\b\f\n\r\t\v"[control])
	case hex >= 0:
		c = r.hex(2 << hex)
	case '0' <= c && c <= '9':
		r.lacks(fmt.Sprintf(`a backreference or an octal escape, such as \%c`, c))
	case c < utf8.RuneSelf && unicode.IsLetter(c):
		r.lacks(fmt.Sprintf(`the escape \%c`, c))
	}
	return only(c), c
}

func (r *reader) hex(digits int) rune {
	text := r.rest[:min(digits, len(r.rest))]
	r.take(text)
	code, err := strconv.ParseUint(text, 16, 21)
	if err != nil || len(text) < digits {
		r.fail(fmt.Errorf("an escape needs %d hexadecimal digits", digits))
	}
	return rune(code)
}

// wide stands for the length of a match that has no bound or is very long.
const wide = 1 << 15

// width returns the number of characters in the shortest and the longest match of a part of a pattern.
func (n *node) width() (shortest, longest int) {
	switch n.kind {
	case character:
		return 1, 1
	case anchor, look:
		return 0, 0
	case repeat:
		shortest, longest = n.parts[0].width()
		if n.most < 0 {
			return min(wide, shortest*min(wide, n.least)), wide
		}
		return min(wide, shortest*min(wide, n.least)), min(wide, longest*min(wide, n.most))
	case choice:
		shortest = wide
		for _, part := range n.parts {
			s, l := part.width()
			shortest, longest = min(shortest, s), max(longest, l)
		}
		return shortest, longest
	}
	for _, part := range n.parts {
		s, l := part.width()
		shortest, longest = min(wide, shortest+s), min(wide, longest+l)
	}
	return shortest, longest
}
