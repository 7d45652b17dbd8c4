package tokenizer

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// nfc is the Unicode normalization form C.
type nfc struct{}

// afterUnicode9 are the combining marks, the composed characters and their parts that Unicode has since version 10
// or later. Hugging Face normalizes by Unicode 9 (its crate unicode-normalization-alignments), in which
// they do not exist. So there they begin a new segment, stay whole and combine with nothing.
var afterUnicode9 = runeSet{
	{0x7FD, 0x7FD}, {0x897, 0x89F}, {0x8CA, 0x8D3}, {0x9FE, 0x9FE}, {0xC3C, 0xC3C}, {0xD3B, 0xD3C}, {0xEBA, 0xEBA},
	{0x1715, 0x1715}, {0x1ABF, 0x1ADD}, {0x1AE0, 0x1AEB}, {0x1DF6, 0x1DFA}, {0xA82C, 0xA82C}, {0x105C9, 0x105C9},
	{0x105D2, 0x105D2}, {0x105DA, 0x105DA}, {0x105E4, 0x105E4}, {0x10D24, 0x10D27}, {0x10D69, 0x10D6D},
	{0x10EAB, 0x10EAC}, {0x10EFA, 0x10EFB}, {0x10EFD, 0x10EFF}, {0x10F46, 0x10F50}, {0x10F82, 0x10F85},
	{0x11070, 0x11070}, {0x1133B, 0x1133B}, {0x11382, 0x11385}, {0x1138B, 0x1138B}, {0x1138E, 0x1138E},
	{0x11390, 0x11391}, {0x113B8, 0x113B8}, {0x113BB, 0x113BB}, {0x113C2, 0x113C2}, {0x113C5, 0x113C5},
	{0x113C7, 0x113C9}, {0x113CE, 0x113D0}, {0x1145E, 0x1145E}, {0x11839, 0x1183A}, {0x11930, 0x11930},
	{0x11935, 0x11935}, {0x11938, 0x11938}, {0x1193D, 0x1193E}, {0x11943, 0x11943}, {0x119E0, 0x119E0},
	{0x11A34, 0x11A34}, {0x11A47, 0x11A47}, {0x11A99, 0x11A99}, {0x11D42, 0x11D42}, {0x11D44, 0x11D45},
	{0x11D97, 0x11D97}, {0x11F41, 0x11F42}, {0x1611E, 0x16129}, {0x1612F, 0x1612F}, {0x16D63, 0x16D63},
	{0x16D67, 0x16D6A}, {0x16FF0, 0x16FF1}, {0x1E08F, 0x1E08F}, {0x1E130, 0x1E136}, {0x1E2AE, 0x1E2AE},
	{0x1E2EC, 0x1E2EF}, {0x1E4EC, 0x1E4EF}, {0x1E5EE, 0x1E5EF}, {0x1E6E3, 0x1E6E3}, {0x1E6E6, 0x1E6E6},
	{0x1E6EE, 0x1E6EF}, {0x1E6F5, 0x1E6F5},
}

// maxMarks is the most characters of a segment that package norm may compose. It adds
// U+034F to runs of more than 30 marks, and Hugging Face does not.
const maxMarks = 25

func (nfc) normalize(text string, spans []Span) (string, []Span) {
	if norm.NFC.IsNormalString(text) {
		return text, spans
	}
	var e edits
	for at := 0; at < len(text); {
		at += norm.NFC.QuickSpanString(text[at:])
		n, runes := segment(text[at:])
		old := text[at : at+n]
		at += n
		var composed string
		if runes <= maxMarks && !strings.ContainsFunc(old, afterUnicode9.has) {
			composed = norm.NFC.String(old)
		} else {
			composed = compose(old)
		}
		if composed != old {
			e.replace(Span{at - n, at}, composed)
		}
	}
	return e.apply(text), e.move(spans)
}

// segment returns the length, in bytes and in characters, of the first part of text that
// can be normalized alone.
func segment(text string) (n, runes int) {
	for n < len(text) {
		if text[n] < utf8.RuneSelf {
			if runes > 0 {
				return n, runes
			}
			n++
			runes++
			continue
		}
		if runes > 0 && norm.NFC.PropertiesString(text[n:]).BoundaryBefore() {
			return n, runes
		}
		_, size := utf8.DecodeRuneInString(text[n:])
		n += size
		runes++
	}
	return n, runes
}

// marked is a character with its canonical combining class.
type marked struct {
	r     rune
	class int
}

// compose returns the canonical composition of one segment. It uses the algorithm of
// section 3.11 of the Unicode standard, without a limit on the length.
func compose(text string) string {
	if !utf8.ValidString(text) {
		return text
	}
	var all []marked
	for _, r := range text {
		if afterUnicode9.has(r) {
			all = append(all, marked{r, 0})
			continue
		}
		for _, d := range norm.NFD.String(string(r)) {
			class := int(norm.NFD.PropertiesString(string(d)).CCC())
			all = append(all, marked{d, class})
		}
	}
	for i := 0; i < len(all); {
		end := i + 1
		for all[i].class > 0 && end < len(all) && all[end].class > 0 {
			end++
		}
		slices.SortStableFunc(all[i:end], func(a, b marked) int { return a.class - b.class })
		i = end
	}
	var out []rune
	starter, last := -1, -1 // last is the class of the previous character that was kept; -1 right after the starter
	for _, m := range all {
		if starter >= 0 && last < m.class && !afterUnicode9.has(m.r) && !afterUnicode9.has(out[starter]) {
			if both := []rune(norm.NFC.String(string([]rune{out[starter], m.r}))); len(both) == 1 {
				out[starter] = both[0]
				continue
			}
		}
		out = append(out, m.r)
		last = m.class
		if m.class == 0 {
			starter, last = len(out)-1, -1
		}
	}
	return string(out)
}
