package reward

import (
	"strings"

	"focus/internal/text/lazyregexp"
)

// This file tells a number with a unit, such as 6 kg, from algebra, such as 6ab. It reads plain text.

// symbol matches a letter or a word that is a factor in algebra, and not a unit. The letters g, h, l, m and s count as
// units.
const symbol = `(?:[a-fijknp-rt-zXYZα-λν-ω]|ab|ac|bc|abc|mn|pq|uv|[abc]?[xyz]{2,3}|[abc]x|pi|sqrt|sin|cos|tan|ln)`

var (
	// unit matches a unit that may follow a number: at most four words.
	unit = lazyregexp.New(`^(?:\s*/?\s*(?:[%°$€£¥]|\pL+(?:\^\{?-?\d\}?)?\.?)){0,4}\s*$`)
	// unitNote matches a unit in brackets at the end, as in 9 (plums).
	unitNote = lazyregexp.New(`\s+\(([\pL\s.'’/%°$-]+)(?:\^?[23])?\)[\s.]*$`)
	// variable matches an algebraic symbol anywhere in a text, and factor matches one at the start.
	variable = lazyregexp.New(`(?:^|\PL)` + symbol + `(?:\PL|$)`)
	factor   = lazyregexp.New(`^[\s*/^+({-]*` + symbol + `(?:\PL|$)|^\\(?:alpha|beta|theta|sin|cos|tan|ln|log)`)
	// prose matches single letters that are no variables: "a day", Tom's, t-shirts, p.m. and the x of 3 x 4.
	prose = lazyregexp.New(`\ba\s+\pL{3}|['’]\pL|\b\pL-\pL{3}|\b[ap]\.m\b|[xX]\s*\$?\.?\d`)
	// attached matches a few letters right after the digits of a number. They count as a unit only if they match
	// shortUnit.
	attached  = lazyregexp.New(`^[A-Za-z]{1,3}\b`)
	shortUnit = lazyregexp.New(`^(?:[kcdmn]?[mglLs]|[kmMGT]?(?:[ABCFJKNVW]|Hz|Pa|Wh|eV)|(?i:h|hrs?|min|sec|yrs?|day|in|ft|yds?|mi|oz|lbs?|kgs?|kms?|ml|gal|cc|[mk]ph|cal|mol|deg|rad|usd|eur|[ap]m|st|nd|rd|th))$`)
	// quantity matches the name of one value, as it stands before an equals sign: x, a_1, f(2).
	quantity = lazyregexp.New(`^[\s$*(\[{-]*\pL(?:_\{?\w+\}?|\d)?(?:\([-\d.,\s]+\))?[\s$&]*$`)
	// sentence matches the words and punctuation before a formula.
	sentence = lazyregexp.New(`^.*(?:\pL{4}|\b(?i:so|is|be|to|of|or|if|as|at|in|and|but|now|get|are|let|for|has|was|the)\b|[,;:.]\s|[=≈⇒→]>?)`)
	// dangling matches a text that ends with an operator, so that the next number continues it.
	dangling = lazyregexp.New(`[-+*/<>≤≥≠]\s*$`)
)

func hasVariable(text string) bool { return variable.MatchString(prose.ReplaceAllString(text, " ")) }

// isUnit reports whether the text after a number is empty or only a unit.
func isUnit(after string) bool {
	return unit.MatchString(after) && !hasVariable(after) && !continuesTerm(after)
}

// withoutUnitNote removes a unit in brackets from the end of a text.
func withoutUnitNote(text string) string {
	if m := unitNote.FindStringSubmatch(text); m != nil && !hasVariable(m[1]) {
		return strings.TrimSuffix(text, m[0])
	}
	return text
}

// continuesTerm reports whether the text after a number makes it a part of a term, as in 6ab and 3 + x.
func continuesTerm(after string) bool {
	after = after[:min(len(after), 32)]
	// "6kg" is 6 with a unit, but "6ab" is a product, and must not match the truth 6.
	if letters := attached.FindString(after); letters != "" {
		return !shortUnit.MatchString(letters)
	}
	return factor.MatchString(prose.ReplaceAllString(after, "."))
}

// isEquation reports whether the left side of an equals sign makes a condition, as in x - y = 0.
// The right side of x = 3 and of 1 + 2 = 3 is a value.
func isEquation(left string) bool {
	// The equals sign is a part of <=, >= or !=. "x <= 3" does not say that the answer is 3.
	if strings.TrimRight(left, "<>!") != left {
		return true
	}
	// In "so the answer is x = 3", only the x belongs to the formula.
	left = sentence.ReplaceAllString(left, "")
	return hasVariable(left) && !quantity.MatchString(left)
}

// endsFormula reports whether the text before a number makes it the end of algebra, as in 5x + 3.
func endsFormula(before string) bool {
	before = before[max(0, len(before)-64):]
	if left, ok := strings.CutSuffix(strings.TrimRight(before, " -+"), "="); ok {
		return isEquation(left)
	}
	// After an operator, the number ends a formula only if that has a variable: "5x + 3" does not give 3.
	return dangling.MatchString(before) && hasVariable(sentence.ReplaceAllString(before, ""))
}
