package method

import (
	"errors"
	"strings"
)

// shortestCopy is the length in bytes from which a patch refers to the older text, because the reference then takes
// less JSON than the text itself.
const shortestCopy = 32

// patch is a list of pieces that builds a new text from an older one. Both texts must be ASCII, because a piece can end
// at any byte.
type patch []piece

// piece is one part of a patch: the literal Text, followed by the bytes From up to To of the older text.
type piece struct {
	Text string `json:"text,omitempty"`
	From int    `json:"from,omitempty"`
	To   int    `json:"to,omitempty"`
}

// patchBetween returns a patch that turns old into now. Its size depends on the changes, and not on the lengths of the
// texts. To keep only a common prefix and suffix would not do: a state often has a counter before a list, or two lists
// that grow.
func patchBetween(old, now string) (p patch) {
	for now != "" {
		// Each piece costs a search of the old text. The shortest match grows with each piece, which limits that work
		// for a shuffled text.
		next := firstPiece(old, now, shortestCopy+len(p))
		p = append(p, next)
		now = now[len(next.Text)+next.To-next.From:]
	}
	return p
}

// firstPiece returns the piece of a patch that builds the beginning of now. It doubles the offset at which it looks for
// a match, so a long new text needs few searches.
func firstPiece(old, now string, shortest int) piece {
	for at := 0; at+shortest <= len(now); at = max(2*at, shortest) {
		from, to := longMatch(old, now[at:], shortest)
		if from == to {
			continue
		}
		for at > 0 && from > 0 && old[from-1] == now[at-1] {
			at--
			from--
		}
		return piece{now[:at], from, to}
	}
	return piece{Text: now}
}

// longMatch returns a range of old that equals a prefix of now, and is more than half as long as the longest such
// range. The first match would not do, because the items of a list can be equal. The range is empty if no match has the
// given length.
func longMatch(old, now string, length int) (from, to int) {
	for length <= len(now) {
		offset := strings.Index(old[from:], now[:length])
		if offset < 0 {
			break
		}
		from += offset
		to = from + length
		for to < len(old) && to-from < len(now) && old[to] == now[to-from] {
			to++
		}
		length = 2 * (to - from)
	}
	return from, to
}

func (p patch) apply(old string) (string, error) {
	var text strings.Builder
	for _, one := range p {
		if one.From < 0 || one.From > one.To || one.To > len(old) {
			return "", errors.New("the logged change does not fit the state before it")
		}
		text.WriteString(one.Text)
		text.WriteString(old[one.From:one.To])
	}
	return text.String(), nil
}
