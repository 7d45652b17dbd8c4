package tokenizer

// shortText has the decoded bytes of a token, and their number in its last byte. Decoding mostly waits for memory, and
// in this form a token needs one read.
type shortText [16]byte

// notShort is the length in the shortText of an id whose bytes do not fit.
const notShort = len(shortText{})

func (s *shortText) len() int { return int(s[len(s)-1]) }

// shortTexts returns the text of each id. It builds the table at its first use.
func (t *Tokenizer) shortTexts() []shortText {
	t.shortOnce.Do(func() {
		t.short = make([]shortText, t.VocabSize())
		for id := range t.short {
			s := &t.short[id]
			s[len(s)-1] = byte(min(len(t.appendID(s[:0], int32(id))), notShort))
		}
	})
	return t.short
}

// shortLen returns the length of a token's text. It returns notShort if the text does not fit a shortText, or if the id
// is unknown.
func shortLen(texts []shortText, id int32) int {
	if uint(id) >= uint(len(texts)) {
		return notShort
	}
	return texts[id].len()
}
