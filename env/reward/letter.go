package reward

import (
	"strings"

	"focus/internal/text/lazyregexp"
)

// open and shut match the marks around a letter, and be the verb before it.
const (
	open = `[ \t*_"'\x60$(\[{]*(?:\\(?:text|math)[a-z]*\{[\s(]*)?`
	be   = `\s+(?:is|was|would be|should be|must be)\b`
	shut = `[\s*_"'\x60$)\]}]*`
)

var (
	// boxedLetter matches a text that is a letter, perhaps with the text of its choice.
	boxedLetter = lazyregexp.New(`^` + open + `([A-Za-z])(?:` + shut + `[.,]?$|` + `[).:]` + shut + `\s)`)
	// stated matches sentences that name the answer. The words before the letter can have any
	// case. The letter is a capital, or stands in brackets, and does not begin the next phrase.
	stated = lazyregexp.New(`(?i:\b(?:` + anyOf(
		`answer(?:`+be+`)?[\s:=*>"–—-]*`,              // the answer is B, <answer>B
		`(?:choice|option)`+be+`[ \t:=*]*`,            // the correct option is B
		`(?:choice|option|correct)[ \t*]*[:=][ \t*]*`, // correct option: B
		`(?:choose|select|pick|go with)[ \t:*]*`,      // I choose B
	) + `)(?:(?:the )?(?:option|choice|letter)\b)?)` + open + `(?:([A-Z])|\(([a-z])\))` + anyOf(
		`[^\w\s'’-]`, `\s*$`, `\s*\n`, `\s+[(–—-]`,
		`\s+(?:because|since|as|and|which|with|for)\b`,
	))
	// correct matches sentences such as "B is correct".
	correct = lazyregexp.New(`(?:^|[\s(*])([A-Z])[)*.:]*\s+is\s+(?:the\s+)?(?:correct|right|best)\b`)
	// marked matches a letter that is marked as a choice.
	marked = lazyregexp.New(`(?m)` + anyOf(
		`\(([A-Za-z])\)`,                  // (B)
		`\*\*\(?([A-Z])[).:]?(?:\*\*|\s)`, // **B** or **B. Paris**
		`\b[Oo]ption ([A-Z])\b`,
		`^\s*([A-Z])[).:](?:\s|$)`, // B. Paris
		`^\s*([A-Z])\s*$`,
		`(?:\b(?i:is|be|so|thus|hence|therefore|it's)|[:,=])\s+([A-Z])\.?\s*$`, // so it must be B.
		`\A\W*([a-z])\W*\z`, // the whole reply is b
	))
)

// anyOf returns a pattern that finds what one of the given patterns finds.
func anyOf(patterns ...string) string { return `(?:` + strings.Join(patterns, `|`) + `)` }

// givenChoice returns the letter that a reply names, or an empty text. It is one of the first
// count letters.
func givenChoice(reply string, count int) string {
	best, from := "", -1
	if box, at := lastBox(reply); at >= 0 {
		if m := boxedLetter.FindStringSubmatch(strings.TrimSpace(box)); m != nil {
			best, from = strings.ToUpper(m[1]), at
		}
	}
	for _, form := range []*lazyregexp.Regexp{stated, correct} {
		if l, at := lastLetter(form, reply, count); at > from {
			best, from = l, at
		}
	}
	if best == "" {
		best, _ = lastLetter(marked, reply, count)
	}
	return best
}

// lastLetter returns the last letter that a form finds, and where it stands; -1 if there is
// none. The end of the text is searched first, because that is most often enough.
func lastLetter(form *lazyregexp.Regexp, text string, count int) (letter string, at int) {
	const enough = 400
	for from := strings.LastIndexByte(text[:max(0, len(text)-enough)], '\n') + 1; ; from = 0 {
		for _, m := range form.FindAllStringSubmatchIndex(text[from:], -1) {
			for i := 2; i < len(m); i += 2 {
				if m[i] < 0 {
					continue
				}
				if l := strings.ToUpper(text[from+m[i] : from+m[i+1]]); strings.Contains(letters[:count], l) {
					letter, at = l, from+m[i]
				}
			}
		}
		if letter != "" {
			return letter, at
		}
		if from == 0 {
			return "", -1
		}
	}
}
