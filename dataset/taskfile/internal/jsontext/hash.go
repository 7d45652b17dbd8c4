package jsontext

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/tidwall/gjson"
	"github.com/zeebo/xxh3"
)

// Member is one key of a JSON object, with its value.
type Member struct {
	// Name is the key, and Value its value as JSON.
	Name, Value string
	// Hash is equal for values that differ only in white space, escapes, the form of numbers,
	// the order of keys, and keys that are null. It is 0 for null, NaN and infinity.
	Hash uint64
}

// Hasher hashes the values of JSON objects in one pass. Its memory is used again for the next object.
type Hasher struct {
	// Inner may change the members of each inner object before it is hashed. It can be nil.
	Inner func([]Member)

	rest  string
	stack []Member
	buf   []byte
}

// Members returns the members of a JSON object. They are valid until the next call. It does not check the text: for a
// text that is not JSON, the result has no meaning.
func (h *Hasher) Members(object string) []Member {
	h.rest, h.stack = object, h.stack[:0]
	if h.token() == "{" {
		h.pushMembers(1)
	}
	return h.stack
}

// Sum returns the hash of the JSON object with these members. Of two members with the same name, the last counts.
func Sum(members []Member) uint64 {
	sum := uint64('{')
	names := make([]uint64, 0, 16)
	var many map[uint64]bool // only for many keys, because a list is faster for the usual few
	if len(members) > cap(names) {
		many = make(map[uint64]bool, len(members))
	}
	for _, m := range slices.Backward(members) {
		name := xxh3.HashString(m.Name)
		// A null counts as a missing key, because Parquet gives each row the keys of all others as nulls.
		if m.Hash == 0 || slices.Contains(names, name) || many[name] {
			continue
		}
		if many != nil {
			many[name] = true
		} else {
			names = append(names, name)
		}
		// The hashes of the members are added, so the result does not depend on the order of the keys.
		sum += Chain(name, m.Hash)
	}
	return sum
}

// Chain combines two hashes into one. The result depends on their order.
func Chain(a, b uint64) uint64 {
	high, low := bits.Mul64(a^0xa0761d6478bd642f, b^0xe7037ed1a0b428db)
	return high ^ low
}

// token returns the next JSON token that is no comma or colon, or an empty text at the end.
func (h *Hasher) token() string {
	h.skipMarks()
	if h.rest == "" {
		return ""
	}
	token := h.rest[:tokenLen(h.rest)]
	h.rest = h.rest[len(token):]
	return token
}

func (h *Hasher) skipMarks() {
	s := h.rest
	for s != "" && (s[0] == ',' || s[0] == ':' || isSpace(s[0])) {
		s = s[1:]
	}
	h.rest = s
}

func (h *Hasher) pushMembers(depth int) {
	for key := h.token(); len(key) > 1; key = h.token() {
		h.skipMarks()
		from := h.rest
		hash := h.value(h.token(), depth)
		name := key[1 : len(key)-1]
		if strings.IndexByte(name, '\\') >= 0 {
			name = gjson.Parse(key).Str
		}
		h.stack = append(h.stack, Member{name, from[:len(from)-len(h.rest)], hash})
	}
}

// hashesAsNull reports whether a token is null, NaN or infinite. Stored runs and the states of trainers identify their
// tasks by these hashes, and releases up to 0.8.0 have read infinity as null.
func hashesAsNull(token string) bool {
	switch inJSON(token) {
	case "null", Infinity, "-" + Infinity:
		return true
	}
	return false
}

// value reads the JSON value that begins with token, and returns its hash.
func (h *Hasher) value(token string, depth int) uint64 {
	switch {
	case token == "" || depth > MaxDepth || hashesAsNull(token):
		return 0
	case token == "{":
		from := len(h.stack)
		h.pushMembers(depth + 1)
		if h.Inner != nil {
			h.Inner(h.stack[from:])
		}
		sum := Sum(h.stack[from:])
		h.stack = h.stack[:from]
		return sum
	case token == "[":
		sum := uint64('[')
		for item := h.token(); item != "" && item != "]"; item = h.token() {
			sum = Chain(sum, h.value(item, depth+1))
		}
		return sum
	case token[0] == '"' && hasOptionalEscape(token):
		h.buf = AppendText(h.buf[:0], gjson.Parse(token).Str)
	case token[0] == '"' || token == "true" || token == "false":
		return xxh3.HashString(token)
	default:
		h.buf = AppendNumber(h.buf[:0], token)
	}
	return xxh3.Hash(h.buf)
}

// hasOptionalEscape reports whether a JSON string has an escape, such as \u or \/, that [AppendText] might write
// differently.
func hasOptionalEscape(s string) bool {
	for {
		i := strings.IndexByte(s, '\\')
		if i < 0 || i+1 == len(s) {
			return false
		}
		if s[i+1] == 'u' || s[i+1] == '/' {
			return true
		}
		s = s[i+2:]
	}
}
