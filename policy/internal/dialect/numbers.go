package dialect

import (
	"math"
	"strconv"

	"focus/rollout"
)

// int reads an integer of at most 18 digits.
func (s *scan) int() int64 {
	c := s.peek()
	neg := c == '-'
	if neg {
		s.i++
	}
	start, v := s.i, int64(0)
	for s.i < len(s.b) && s.b[s.i]-'0' <= 9 {
		v = v*10 + int64(s.b[s.i]-'0')
		s.i++
	}
	if n := s.i - start; n == 0 || n > 18 || s.fraction() || s.err != nil {
		s.fail("a whole number")
		return 0
	}
	if neg {
		return -v
	}
	return v
}

func (s *scan) fraction() bool {
	return s.i < len(s.b) && (s.b[s.i] == '.' || s.b[s.i] == 'e' || s.b[s.i] == 'E')
}

// ids appends an array of token ids.
func (s *scan) ids(dst []rollout.TokenID) []rollout.TokenID {
	s.take('[', "a list of ids")
	for first := true; s.next(&first, ']'); {
		// run stops before the last id, because no comma follows it.
		dst = append(s.run(dst), s.id())
	}
	return dst
}

func (s *scan) id() rollout.TokenID {
	v := s.int()
	if v < 0 || v > math.MaxInt32 {
		s.fail("a token id")
		return 0
	}
	return rollout.TokenID(v)
}

// float reads a number. It also accepts null and the NaN and Infinity of
// Python's json module.
func (s *scan) float() float32 {
	s.peek()
	if v, n := quickFloat(s.b[s.i:]); n > 0 {
		s.i += n
		return v
	}
	if s.literal("null") || s.literal("NaN") {
		return float32(math.NaN())
	}
	if s.literal("-Infinity") {
		return float32(math.Inf(-1))
	}
	if s.literal("Infinity") {
		return float32(math.Inf(1))
	}
	start := s.i
	for s.i < len(s.b) && numberByte(s.b[s.i]) {
		s.i++
	}
	v, err := strconv.ParseFloat(string(s.b[start:s.i]), 32)
	if s.err != nil || err != nil && !math.IsInf(v, 0) {
		s.i = start
		s.fail("a number")
		return 0
	}
	return float32(v)
}

func numberByte(c byte) bool {
	return c-'0' <= 9 || c == '-' || c == '.' || c == 'e' || c == 'E' || c == '+'
}
