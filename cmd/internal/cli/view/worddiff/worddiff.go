// Package worddiff finds the words that a text has gained and lost.
//
// White space separates words, and is not compared. In Chinese and Japanese, each character is a word.
// The time grows in proportion to the length of the texts. Up to [Window] words in each, no shorter difference exists.
// Longer texts are compared in windows, so text after an insertion of about that size can count as changed.
package worddiff

import (
	"math/bits"
	"slices"
	"unicode"
	"unicode/utf8"
)

// Window is the most words of each text that are compared at once. That takes 4 MB.
const Window = 4096

// Kind says what has happened to some words.
type Kind uint8

// The kinds of pieces.
const (
	Same Kind = iota
	Dropped
	Added
)

// Piece has consecutive words of one kind. Text has the white space before each of them.
// Dropped words come from the old text, and all others from the new one.
type Piece struct {
	Kind  Kind
	Text  string
	Words int
}

// Between returns the pieces in the order of the texts. Where words were replaced, the dropped ones come first.
func Between(before, after string) []Piece {
	ids := map[string]int{}
	old, now := split(before, ids), split(after, ids)
	kinds := align(old.ids, now.ids)
	var pieces []Piece
	for len(kinds) > 0 {
		same := leading(kinds, func(k Kind) bool { return k == Same })
		old.take(same)
		kinds = kinds[same:]
		changed := leading(kinds, func(k Kind) bool { return k != Same })
		dropped := 0
		for _, k := range kinds[:changed] {
			if k == Dropped {
				dropped++
			}
		}
		kinds = kinds[changed:]
		pieces = append(pieces, Piece{Same, now.take(same), same})
		pieces = append(pieces, Piece{Dropped, old.take(dropped), dropped})
		pieces = append(pieces, Piece{Added, now.take(changed - dropped), changed - dropped})
	}
	return slices.DeleteFunc(pieces, func(p Piece) bool { return p.Words == 0 })
}

// leading counts the kinds at the start that match.
func leading(kinds []Kind, matches func(Kind) bool) (n int) {
	for n < len(kinds) && matches(kinds[n]) {
		n++
	}
	return n
}

// words is a text that is read word by word.
type words struct {
	text string
	// ids has the same number for equal words.
	ids []int
	// ends has the end of each word that is left, and at that of the last one that was taken.
	ends []int
	at   int
}

func split(text string, ids map[string]int) *words {
	w := &words{text: text}
	start := 0
	endWord := func(end int) {
		if word := text[start:end]; word != "" {
			if _, known := ids[word]; !known {
				ids[word] = len(ids)
			}
			w.ids = append(w.ids, ids[word])
			w.ends = append(w.ends, end)
		}
		start = end
	}
	for at, r := range text {
		switch {
		case unicode.IsSpace(r):
			endWord(at)
			start += utf8.RuneLen(r)
		case r >= utf8.RuneSelf && unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana):
			endWord(at)
			endWord(at + utf8.RuneLen(r))
		}
	}
	endWord(len(text))
	return w
}

// take returns the text of the next n words.
func (w *words) take(n int) string {
	if n == 0 {
		return ""
	}
	from := w.at
	w.at = w.ends[n-1]
	w.ends = w.ends[n:]
	return w.text[from:w.at]
}

// align returns the steps that lead from a to b, one for each word.
func align(a, b []int) (kinds []Kind) {
	for len(a) > 0 || len(b) > 0 {
		n, m := min(len(a), Window), min(len(b), Window)
		// The end of a window may match what lies beyond it, so only the first half is trusted.
		trusted := Window / 2
		if n == len(a) && m == len(b) {
			trusted = Window + 1
		}
		common := tableOf(a[:n], b[:m])
		i, j := 0, 0
		for (i < n || j < m) && i < trusted && j < trusted {
			switch {
			case i < n && j < m && a[i] == b[j]:
				kinds = append(kinds, Same)
				i++
				j++
			case i < n && common.canDrop(n-i, m-j):
				kinds = append(kinds, Dropped)
				i++
			default:
				kinds = append(kinds, Added)
				j++
			}
		}
		a, b = a[i:], b[j:]
	}
	return kinds
}

// table has the longest common subsequences of all ends of two texts, with one bit for each pair of words. See
// Crochemore, Iliopoulos, Pinzon and Reid, "A fast and practical bit-vector algorithm for the longest common
// subsequence problem".
type table struct {
	width int
	rows  []uint64
}

func tableOf(a, b []int) table {
	width := (len(a) + 63) / 64
	places := map[int][]uint64{}
	for i, id := range a {
		if places[id] == nil {
			places[id] = make([]uint64, width)
		}
		fromEnd := len(a) - 1 - i
		places[id][fromEnd/64] |= 1 << (fromEnd % 64)
	}
	rows := make([]uint64, width*(len(b)+1))
	for k := range width {
		rows[k] = ^uint64(0)
	}
	for j := range b {
		last, next := rows[j*width:][:width], rows[(j+1)*width:][:width]
		copy(next, last)
		var sum, carry uint64
		for k, equal := range places[b[len(b)-1-j]] {
			sum, carry = bits.Add64(last[k], last[k]&equal, carry)
			next[k] = sum | last[k]&^equal
		}
	}
	return table{width, rows}
}

// canDrop reports whether the last n words of a, without the first of them, have as much in common with the last m of b.
func (t table) canDrop(n, m int) bool {
	return t.rows[m*t.width+(n-1)/64]>>((n-1)%64)&1 == 1
}
