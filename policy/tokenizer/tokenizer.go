package tokenizer

import (
	"sync"
)

// Span is a half-open range of bytes of a text.
type Span struct{ Start, End int }

// Tokenizer encodes and decodes text. Use Load or Parse to make one.
type Tokenizer struct {
	hash   string
	header header // as in the file
	vocab  *vocab
	model  *bpe
	added  *addedSet
	norm   []normalizer
	stages []stage
	dec    decoding

	short     []shortText
	shortOnce sync.Once

	scratch sync.Pool // *scratch
}

// scratch is the working memory for one call.
type scratch struct {
	pieces [][]string // one list per stage
	bpe    bpeScratch
	guard  bool // merges must not give control ids, because the text has plain spans
}

// Encode appends the ids of text to dst. Added tokens in the text become their ids. It
// adds no BOS or EOS.
func (t *Tokenizer) Encode(dst []int32, text string) []int32 {
	return t.encode(dst, text, nil)
}

// EncodeSpans is Encode, but added tokens are ordinary text inside the plain spans. Use
// such spans for text that you cannot trust, such as tool output and user input. An
// added token is also ordinary text if only a part of it is in a span. Spans may be in
// any order and may overlap; empty ones are ignored. An added token that matches the
// white space next to it does so inside spans too.
func (t *Tokenizer) EncodeSpans(dst []int32, text string, plain []Span) []int32 {
	return t.encode(dst, text, tidySpans(plain, len(text)))
}

// Count returns the number of ids of text.
func (t *Tokenizer) Count(text string) int {
	return len(t.Encode(nil, text))
}

// ID returns the id of a token. Write it as in tokenizer.json: the text of an added
// token, or an entry of the vocabulary such as "Ġthe".
func (t *Tokenizer) ID(token string) (int32, bool) {
	if id, ok := t.added.ids[token]; ok {
		return id, true
	}
	return t.vocab.spelled(token)
}

// VocabSize returns the highest id plus one, added tokens included.
func (t *Tokenizer) VocabSize() int { return max(t.vocab.size(), t.added.size()) }

// Hash returns the SHA-256 of tokenizer.json in hexadecimal.
func (t *Tokenizer) Hash() string { return t.hash }

// Added returns the added tokens by ascending id.
func (t *Tokenizer) Added() []AddedToken {
	return append([]AddedToken(nil), t.added.tokens...)
}

// Special reports whether an id is a special token, which Hugging Face can leave out when
// decoding.
func (t *Tokenizer) Special(id int32) bool {
	return t.added.contains(id) && t.added.tokens[t.added.byID[id]].Special
}

func (t *Tokenizer) encode(dst []int32, text string, plain []Span) []int32 {
	if text == "" {
		return dst
	}
	sc := t.scratch.Get().(*scratch)
	defer t.scratch.Put(sc)
	return t.added.raw.each(dst, text, plain, func(dst []int32, s Span) []int32 {
		return t.encodeBetween(dst, text[s.Start:s.End], within(plain, s), s.Start == 0, sc)
	})
}

// encodeBetween encodes the text between two added tokens that were found before the
// normalizer.
func (t *Tokenizer) encodeBetween(dst []int32, text string, plain []Span, first bool, sc *scratch) []int32 {
	sc.guard = len(plain) > 0
	if t.added.normalized.empty() {
		plain = nil // no more tokens are matched, so the spans are not needed
	}
	for _, n := range t.norm {
		text, plain = n.normalize(text, plain)
	}
	return t.added.normalized.each(dst, text, plain, func(dst []int32, s Span) []int32 {
		return t.words(dst, text[s.Start:s.End], 0, first && s.Start == 0, sc)
	})
}

// words splits text with the stages from n on and encodes the words. The argument first
// says that text is the start of the whole input.
func (t *Tokenizer) words(dst []int32, text string, n int, first bool, sc *scratch) []int32 {
	if text == "" {
		return dst
	}
	if n == len(t.stages) {
		return t.model.encode(dst, text, sc)
	}
	if s, ok := t.stages[n].(scanStage); ok && n == len(t.stages)-1 {
		for text != "" { // a list of the pieces would have two pointers to write for each word
			size, _ := s.scanner.first(text)
			dst, text = t.model.encode(dst, text[:size], sc), text[size:]
		}
		return dst
	}
	pieces := t.stages[n].cut(sc.pieces[n][:0], text, first)
	for i, p := range pieces {
		dst = t.words(dst, p, n+1, first && i == 0, sc)
	}
	clear(pieces)
	sc.pieces[n] = pieces
	return dst
}
