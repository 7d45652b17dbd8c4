package content

import "strings"

const blanks = " \t\r\n"

// Tidy joins the texts of a reply, which stand around its calls, into what environments and rewards read. Each text
// loses its outer blanks, so that "Lima\n" equals "Lima". A reply whose first line is indented keeps them all,
// because it can be the body of a function.
func Tidy(texts ...string) string {
	whole := strings.Join(texts, "\n")
	if isIndented(whole) {
		return whole
	}
	var kept []string
	for _, text := range texts {
		if trimmed := Trim(text); trimmed != "" {
			kept = append(kept, trimmed)
		}
	}
	return strings.Join(kept, "\n")
}

// isIndented reports whether the first line that is not blank begins with two spaces or a tab. One space is no
// indentation: tokenizers of the SentencePiece kind begin most replies with it.
func isIndented(text string) bool {
	rest := strings.TrimLeft(text, blanks)
	before := text[:len(text)-len(rest)]
	indent := before[strings.LastIndexAny(before, "\r\n")+1:]
	return rest != "" && indent != "" && indent != " "
}

// Trim removes the outer blanks that [Tidy] leaves, for readers to whom indentation means nothing. With it, the
// pattern ^42$ finds "  42".
func Trim(text string) string { return strings.Trim(text, blanks) }
