package dialect

import (
	"bytes"
	"fmt"
)

// scan reads JSON without allocating values, because long arrays of ids and
// logprobs take most of a general decoder's time. After the first error, all
// methods do nothing. It does not fully check the values that it skips.
type scan struct {
	b   []byte
	i   int
	err error
}

func (s *scan) fail(want string) {
	if s.err == nil {
		s.err = fmt.Errorf("byte %d: want %s", s.i, want)
	}
	s.i = len(s.b)
}

// peek returns the next byte that is not white space; 0 at the end.
func (s *scan) peek() byte {
	for s.i < len(s.b) {
		switch c := s.b[s.i]; c {
		case ' ', '\n', '\t', '\r':
			s.i++
		default:
			return c
		}
	}
	return 0
}

func (s *scan) take(c byte, what string) {
	if s.peek() != c || s.err != nil {
		s.fail(what)
		return
	}
	s.i++
}

// literal consumes w if it comes next.
func (s *scan) literal(w string) bool {
	s.peek()
	if s.err != nil || len(s.b)-s.i < len(w) || string(s.b[s.i:s.i+len(w)]) != w {
		return false
	}
	s.i += len(w)
	return true
}

// next moves to the next item of an object or array; false at the end.
func (s *scan) next(first *bool, end byte) bool {
	if s.err != nil {
		return false
	}
	switch c := s.peek(); {
	case c == end:
		s.i++
		return false
	case *first:
		*first = false
		return true
	case c == ',':
		s.i++
		return true
	}
	s.fail("a comma or the end of a list")
	return false
}

// fields calls use for each key of an object. The function use must read the
// value.
func (s *scan) fields(use func(key []byte)) {
	s.take('{', "an object")
	for first := true; s.next(&first, '}'); {
		key := s.str()
		s.take(':', "a colon")
		if s.err != nil {
			return
		}
		use(key)
	}
}

// items calls use for each item of an array. The function use must read the
// item.
func (s *scan) items(use func()) {
	s.take('[', "a list")
	for first := true; s.next(&first, ']'); {
		use()
	}
}

// str returns the content of a string without decoding escapes.
func (s *scan) str() []byte {
	s.take('"', "a string")
	start := s.i
	for s.err == nil {
		n := bytes.IndexByte(s.b[s.i:], '"')
		if n < 0 {
			break
		}
		s.i += n + 1
		if !escaped(s.b[start : s.i-1]) {
			return s.b[start : s.i-1]
		}
	}
	s.fail("the end of a string")
	return nil
}

// escaped reports whether the byte after b is escaped.
func escaped(b []byte) bool {
	n := 0
	for len(b) > n && b[len(b)-1-n] == '\\' {
		n++
	}
	return n%2 == 1
}

// skip skips one value.
func (s *scan) skip() {
	switch s.peek() {
	case '"':
		s.str()
	case '[':
		s.skipList()
	case '{':
		s.skipNested()
	default:
		s.scalar()
	}
}

// skipList skips an array. More than half of a reply of vLLM is in arrays that nobody needs. They
// have no inner arrays and no escapes, so the vector instructions of package bytes find their end.
func (s *scan) skipList() {
	inner, _, closed := bytes.Cut(s.b[s.i+1:], []byte("]"))
	if closed && bytes.IndexByte(inner, '[') < 0 && bytes.IndexByte(inner, '\\') < 0 && bytes.Count(inner, []byte(`"`))%2 == 0 {
		s.i += len(inner) + len("[]")
		return
	}
	s.skipNested()
}

// skipNested skips an object or array.
func (s *scan) skipNested() {
	for depth := 0; s.err == nil && s.i < len(s.b); {
		switch s.b[s.i] {
		case '"':
			s.str()
			continue
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		s.i++
		if depth == 0 {
			return
		}
	}
	s.fail("the end of a list or object")
}

// scalar skips a number or a literal.
func (s *scan) scalar() {
	start := s.i
	for s.i < len(s.b) {
		c := s.b[s.i]
		if !numberByte(c) && (c|0x20 < 'a' || c|0x20 > 'z') {
			break
		}
		s.i++
	}
	if s.i == start {
		s.fail("a value")
	}
}
