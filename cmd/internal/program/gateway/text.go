package gateway

import (
	"slices"
	"strings"

	"focus/parser"
	"focus/rollout"
)

// This file converts between texts and their token ids.

// blanks are the characters that programs and templates put around texts.
const blanks = " \t\r\n"

// endOfFirst returns the length of the text of the first n tokens. ends has the position at which each token's text
// ends.
func endOfFirst(ends []int, n int) int {
	if n == 0 {
		return 0
	}
	return ends[n-1]
}

// textOf decodes the tokens of a turn from the position start on, without the token that ends the reply. It also
// returns where each token ends in the text.
func (m *Model) textOf(turn *rollout.Turn, start int) (text string, ends []int) {
	ids := turn.Context.From(start)
	if n := len(ids); n > 0 && ids[n-1] == turn.Matched {
		ids = ids[:n-1]
	}
	return m.abilities.Decode(ids)
}

// beforeStop cuts the text of a reply at its stop string. The string stays if the turn's request keeps it.
func (t *turn) beforeStop(text, stop string) string {
	at := strings.LastIndex(text, stop)
	switch {
	case at < 0:
		return text
	case t.req.KeepStop:
		return text[:at+len(stop)]
	}
	return text[:at]
}

// reasoning returns the markers around reasoning, without blanks. They are empty if the model has none.
func (m *Model) reasoning() parser.Reasoning {
	tags := m.reader.Abilities().Reasoning
	return parser.Reasoning{Open: strings.Trim(tags.Open, blanks), Close: strings.Trim(tags.Close, blanks)}
}

// hasControlToken reports whether a text of the program would become a special token, other than one around reasoning.
func (m *Model) hasControlToken(text string) bool {
	can := &m.abilities
	if tags := m.reasoning(); tags.Close != "" {
		text = strings.NewReplacer(tags.Open, " ", tags.Close, " ").Replace(text)
	}
	ids := can.Encode(text)
	all, _ := can.Decode(ids)
	// Text leaves special tokens out, and Decode writes them.
	return can.Text != nil && len(can.Text(ids)) < len(all) || m.hasPictureID(ids) ||
		slices.ContainsFunc(ids, func(id rollout.TokenID) bool { return slices.Contains(can.StopIDs, id) })
}

// encodeAfter returns the token ids of a text that follows the text before. If possible, they are the ids that the text
// has when both are encoded together.
func (m *Model) encodeAfter(before, text string) []rollout.TokenID {
	head := m.abilities.Encode(before)
	joined := m.abilities.Encode(before + text)
	if len(joined) >= len(head) && slices.Equal(joined[:len(head)], head) {
		return joined[len(head):]
	}
	// One id would hold the end of before and the beginning of text.
	if ids, ok := m.encodeAppended(text); ok {
		return ids
	}
	return m.abilities.Encode(text)
}

// encodeAppended returns the token ids of a text that is appended to other ids. It returns false if the tokenizer would
// add or drop a space at the start of the text.
func (m *Model) encodeAppended(text string) ([]rollout.TokenID, bool) {
	leadingSpaces := func(s string) int { return len(s) - len(strings.TrimLeft(s, " ")) }
	// A tokenizer of the SentencePiece kind puts a space before a text. Behind a newline it does not.
	for _, before := range []string{"", "\n"} {
		ids, skipped := m.abilities.Encode(before+text), m.abilities.Encode(before)
		if len(ids) < len(skipped) || !slices.Equal(ids[:len(skipped)], skipped) {
			continue
		}
		ids = ids[len(skipped):]
		if decoded, _ := m.abilities.Decode(ids); leadingSpaces(decoded) == leadingSpaces(text) {
			return ids, true
		}
	}
	return nil, false
}
