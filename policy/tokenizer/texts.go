package tokenizer

// shortText has the decoded bytes of an id, and their number in its last byte. Decoding mostly waits
// for memory, and in this form an id needs one read.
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

// shortLen returns notShort also for an unknown id.
func shortLen(texts []shortText, id int32) int {
	if uint(id) >= uint(len(texts)) {
		return notShort
	}
	return texts[id].len()
}
