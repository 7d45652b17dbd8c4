package replies

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"focus/rollout"
)

// Flags of a reply.
const (
	flagLogprobs = 1 << iota
	flagExact
	flagArrays
)

// appendReply appends the payload of a reply to b.
func appendReply(b []byte, c rollout.Completion) []byte {
	var flags byte
	if c.Logprobs != nil {
		flags |= flagLogprobs
	}
	if c.Exact {
		flags |= flagExact
	}
	if len(c.Arrays) > 0 {
		flags |= flagArrays
	}
	b = slices.Grow(b, 3*len(c.Tokens)+4*len(c.Logprobs)+128) // an id below 2^21 takes three bytes
	b = append(b, flags)
	b = binary.AppendUvarint(b, uint64(len(c.Tokens)))
	for _, id := range c.Tokens {
		b = binary.AppendUvarint(b, uint64(uint32(id)))
	}
	if c.Logprobs != nil {
		b = binary.AppendUvarint(b, uint64(len(c.Logprobs)))
		b = appendFloats(b, c.Logprobs)
	}
	b = appendString(b, string(c.LogprobMode))
	b = appendString(b, string(c.Finish))
	b = binary.AppendVarint(b, int64(c.Matched))
	b = binary.AppendUvarint(b, uint64(len(c.Versions)))
	for _, v := range c.Versions {
		b = appendString(b, string(v.Version))
		b = binary.AppendUvarint(b, uint64(v.Start))
		b = binary.AppendUvarint(b, uint64(v.End))
	}
	b = binary.AppendVarint(b, int64(c.CachedTokens))
	b = appendString(b, c.Server)
	b = binary.AppendVarint(b, c.Started.UnixNano())
	b = binary.AppendVarint(b, int64(c.Latency))
	if len(c.Arrays) > 0 {
		b = appendArrays(b, c.Arrays)
	}
	return b
}

func decodeReply(b []byte) (c rollout.Completion, ok bool) {
	r := reader{b: b}
	flags := r.byte()
	c.Tokens = make([]rollout.TokenID, r.length(1))
	for i := range c.Tokens {
		c.Tokens[i] = rollout.TokenID(uint32(r.uvarint()))
	}
	if flags&flagLogprobs != 0 {
		c.Logprobs = r.floats(r.length(4))
	}
	c.LogprobMode, c.Finish, c.Matched = rollout.LogprobMode(r.string()), rollout.Finish(r.string()), rollout.TokenID(r.varint())
	c.Versions = make([]rollout.VersionSpan, r.length(3))
	for i := range c.Versions {
		c.Versions[i] = rollout.VersionSpan{Version: rollout.PolicyVersion(r.string()), Start: int(r.uvarint()), End: int(r.uvarint())}
	}
	c.Exact, c.CachedTokens, c.Server = flags&flagExact != 0, int(r.varint()), r.string()
	c.Started, c.Latency = time.Unix(0, r.varint()), time.Duration(r.varint())
	if flags&flagArrays != 0 {
		c.Arrays = r.arrays()
	}
	return c, r.ended()
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendFloats(b []byte, v []float32) []byte {
	for _, f := range v {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(f))
	}
	return b
}

// reader reads a payload. After the first impossible value it returns zeros.
type reader struct {
	b   []byte
	bad bool
}

// ended reports whether the whole payload was read without a mistake.
func (r *reader) ended() bool { return !r.bad && len(r.b) == 0 }

func (r *reader) take(n int) []byte {
	if r.bad || n < 0 || n > len(r.b) {
		r.b, r.bad = nil, true
		return nil
	}
	out := r.b[:n]
	r.b = r.b[n:]
	return out
}

func (r *reader) byte() byte {
	if b := r.take(1); b != nil {
		return b[0]
	}
	return 0
}

func (r *reader) uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	if r.take(cmp.Or(n, -1)) == nil { // n is 0 if the number is cut, and negative if it is too large
		return 0
	}
	return v
}

// varint undoes the zig-zag encoding of [binary.AppendVarint].
func (r *reader) varint() int64 {
	v := r.uvarint()
	return int64(v>>1) ^ -int64(v&1)
}

// length reads a number of items that take at least size bytes each.
func (r *reader) length(size int) int {
	n := r.uvarint()
	if n > uint64(len(r.b)/size) {
		r.b, r.bad = nil, true
		return 0
	}
	return int(n)
}

func (r *reader) string() string { return string(r.take(r.length(1))) }

func (r *reader) floats(n int) []float32 {
	b := r.take(4 * n)
	out := make([]float32, len(b)/4)
	for i := range out {
		out[i] = math.Float32frombits(binary.LittleEndian.Uint32(b[4*i:]))
	}
	return out
}
