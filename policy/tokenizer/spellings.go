package tokenizer

// Spellings returns the tokens by id, as tokenizer.json writes them. The entry of an id that the file lacks is "".
func (t *Tokenizer) Spellings() []string {
	out := make([]string, t.VocabSize())
	for e := range t.vocab.entries() {
		out[e.id] = e.spelling
	}
	for text, id := range t.added.ids {
		out[id] = text
	}
	return out
}
