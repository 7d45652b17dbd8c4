package foldcheck

import (
	"hash/maphash"

	"github.com/tidwall/gjson"

	"focus/internal/turn/foldnotes"
)

// material is what good notes may copy from: the task's row, the conversation and earlier notes. Each text is read at
// most once, because a reader has a thousand folds and a row of megabytes. Most rollouts never need it.
type material struct {
	row    []byte
	unread []string

	words map[string]bool
	// phrases has hashes, which need an eighth of the memory.
	phrases map[uint64]struct{}
	seed    maphash.Seed
}

func (m *material) add(text string) { m.unread = append(m.unread, text) }

// read brings words and phrases up to date.
func (m *material) read() {
	if m.words == nil {
		m.words = map[string]bool{}
		m.phrases = map[uint64]struct{}{}
		m.seed = maphash.MakeSeed()
		m.unread = append(m.unread, textsIn(gjson.ParseBytes(m.row))...)
	}
	for _, text := range m.unread {
		words := foldnotes.Words(text)
		for _, word := range words {
			m.words[word] = true
		}
		for p := range sourcePhrases(words) {
			m.phrases[maphash.Comparable(m.seed, p)] = struct{}{}
		}
	}
	m.unread = nil
}

func (m *material) has(p phrase) bool {
	_, found := m.phrases[maphash.Comparable(m.seed, p)]
	return found
}

// textsIn returns the strings of a JSON value, at any depth.
func textsIn(value gjson.Result) (texts []string) {
	if value.Type != gjson.JSON {
		return []string{value.Str}
	}
	for _, inner := range value.ForEach {
		texts = append(texts, textsIn(inner)...)
	}
	return texts
}
