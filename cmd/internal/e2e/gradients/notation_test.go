package gradients

import (
	"iter"
	"slices"

	"focus/rollout"
)

// notation writes each move of a game as one letter beyond ASCII, which is two tokens. The last such letter of a
// prompt tells the state, so replies, segments and notes can all make moves.
type notation []*state

const firstLetter = 0x100

// letter returns the text of a move. The two moves of a state differ only in their second token.
func (n notation) letter(m move) string {
	letter := firstLetter + 2*slices.Index(n, m.from)
	if m.yes {
		letter++
	}
	return string(rune(letter))
}

// moves yields each move in ids, with the position of its second token.
func (n notation) moves(ids []rollout.TokenID) iter.Seq2[int, move] {
	return func(yield func(int, move) bool) {
		for at := 1; at < len(ids); at++ {
			// In UTF-8, such a letter is 110xxxxx 10xxxxxx.
			if ids[at-1]>>5 != 0b110 {
				continue
			}
			number := int(ids[at-1]&0x1f)<<6 + int(ids[at]&0x3f) - firstLetter
			if !yield(at, move{n[number/2], number%2 == 1}) {
				return
			}
		}
	}
}

func (n notation) stateAfter(ids []rollout.TokenID) *state {
	s := n[0]
	for _, m := range n.moves(ids) {
		s = m.to()
	}
	return s
}
