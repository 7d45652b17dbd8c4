package fake

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// draws is the size of the tables from which varied replies are drawn.
const draws = 1 << 16

// printed has logprobs with their text, so that the server formats no float. The last 16 bits of
// a value are its index.
type printed [draws]struct {
	value float32
	size  uint8
	text  [27]byte
}

// newPrinted spreads the values from -1e-5 to -8. They have the 16 or 17 digits that Python prints
// for a float32.
func newPrinted() *printed {
	p := new(printed)
	for i := range p {
		near := float32(-1e-5 * math.Pow(8e5, math.Sqrt(float64(scramble(uint64(i))%draws)/draws)))
		p[i].value = math.Float32frombits(math.Float32bits(near)&^(draws-1) | uint32(i))
		p[i].size = uint8(len(strconv.AppendFloat(p[i].text[:0], float64(p[i].value), 'g', -1, 64)))
	}
	return p
}

func (p *printed) text(v float32) []byte {
	e := &p[math.Float32bits(v)%draws]
	if e.value != v {
		return nil
	}
	return e.text[:e.size]
}

// words returns ids of printable text, as often as Zipf's law has them, and marks the ids that
// divide messages. tok may be nil.
func words(c Config, tok *tokenizer.Tokenizer) (table []rollout.TokenID, divides []bool) {
	divides = make([]bool, c.Vocab)
	divides[c.EOS] = true
	if tok != nil {
		for _, added := range tok.Added() {
			divides[added.ID] = true
		}
	}
	printable := func(text []byte) bool {
		return len(text) > 0 && utf8.Valid(text) && !bytes.ContainsFunc(text, func(r rune) bool { return r != '\n' && unicode.IsControl(r) })
	}
	var ranked []rollout.TokenID // BPE numbers frequent tokens first
	for id := range rollout.TokenID(c.Vocab) {
		if !divides[id] && (tok == nil || printable(tok.Bytes(id))) {
			ranked = append(ranked, id)
		}
	}
	const flat = 100 // about so many of the first ids are equally likely
	for i := range draws {
		table = append(table, ranked[int(flat*(math.Pow(float64(len(ranked))/flat+1, float64(i)/draws)-1))])
	}
	return table, divides
}

// varied returns replies whose length is uniform from a quarter of mean to seven quarters. Each id
// and each logprob is drawn on its own. A prompt that ends within a reply gets the rest of one.
func varied(mean int, c Config, tok *tokenizer.Tokenizer) Script {
	table, divides := words(c, tok)
	logprobs := newPrinted()
	texts := make([]string, c.Vocab)
	if tok != nil {
		escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
		for _, id := range table {
			texts[id] = escape.Replace(string(tok.Bytes(id)))
		}
	}
	shortest := mean / 4
	longest := 2*mean - mean/4
	return func(r *Request, out *Reply) {
		// The ids after the last one that divides messages count as the beginning of this reply.
		sampled := 0
		for i, id := range slices.Backward(r.Prompt[max(0, len(r.Prompt)-longest):]) {
			if divides[id] {
				sampled = min(len(r.Prompt), longest) - 1 - i
				break
			}
		}
		state := out.after(r.Prompt).h
		if r.Temperature > 0 {
			state ^= scramble(uint64(r.Seed) + 1)
		}
		least := max(shortest, sampled+1)
		left := least - sampled + int(scramble(state)%uint64(longest-least+1))
		n := min(left, r.MaxTokens)
		out.Tokens, out.Logprobs = slices.Grow(out.Tokens, n), slices.Grow(out.Logprobs, n)
		for range n {
			state += 0x9e3779b97f4a7c15
			d := scramble(state)
			out.Tokens = append(out.Tokens, table[d%draws])
			out.Logprobs = append(out.Logprobs, logprobs[d/draws%draws].value)
		}
		if left <= r.MaxTokens {
			out.Tokens[left-1] = r.eos
		}
		out.printed, out.texts = logprobs, texts
	}
}
