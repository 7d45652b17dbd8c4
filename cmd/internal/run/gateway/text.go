package gateway

import (
	"slices"
	"strings"

	"focus/parser"
	"focus/rollout"
)

// This file goes between texts and their ids.

// blanks are the characters that programs and templates put around texts.
const blanks = " \t\r\n"

// endOfFirst returns where the text of the first n ids ends.
func endOfFirst(ends []int, n int) int {
	if n == 0 {
		return 0
	}
	return ends[n-1]
}

// textOf returns the text of a turn from the id start on, without the id that ends the reply.
func (m *Model) textOf(turn *rollout.Turn, start int) (text string, ends []int) {
	ids := turn.Context.From(start)
	if n := len(ids); n > 0 && ids[n-1] == turn.Matched {
		ids = ids[:n-1]
	}
	return m.abilities.Decode(ids)
}

// beforeStop returns the text of the ids of t up to its stop string, or with that string if the request keeps it.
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

// encodeAfter returns the ids of a text that follows the text before, as far as possible those that both have together.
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

// encodeAppended returns the ids of a text that follows other ids, or false if it has none that mean just that text.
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
