package codetask

import (
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// ellipsis stands for lines that a quotation leaves out.
const ellipsis = "..."

// omission is a comment that stands for such lines. "# ...then sum" is none: it explains the next line.
var omission = lazyregexp.New(`(?i)^[# ]+\.\.\.(?:\W*$|.*\.\.\.\s*$|\W*(?:the )?(?:rest|same|remaining|existing|previous)\b|` +
	`.*\b(?:as above|as before|unchanged|omitted)\b)`)

// These match one line of a [listing].
var (
	functionStart = lazyregexp.New(`^\s*(?:async\s+)?def\s`)
	// emptyFunction is the head of a function with no statement on its line.
	emptyFunction = lazyregexp.New(`^\s*(?:async\s+)?def\s(?:.*:\s*(?:\.\.\.|pass)?|[^()]*\([^()]*\)[^:]*)$`)
	noWork        = lazyregexp.New(`^\s*(?:\.\.\.|pass|class\s.*:|(?:from|import)\s[^;]*)$`)
	// notRun is a line that does no work until something is called.
	notRun       = lazyregexp.New(`^(?:\s|@|(?:def|class|from|import)\s[^;]*$)`)
	writesOutput = lazyregexp.New(`print|write|stdout`)
	returns      = lazyregexp.New(`^\s*return\b`)
	plainEnding  = lazyregexp.New(`^\s*(?:else:|return\s*(?:[\w.-]*|\[\]|\{\}|"[^"]*"|'[^']*'))$`)
)

// listing has the lines of a block, without comments, docstrings and empty lines.
type listing []string

func listingOf(code string) (lines listing) {
	code = textOrComment.ReplaceAllStringFunc(code, func(text string) string {
		switch {
		case text[0] != '#':
			return strings.ReplaceAll(text, "\n", " ")
		case omission.MatchString(text):
			return ellipsis
		}
		return ""
	})
	for line := range strings.Lines(code) {
		if text := strings.TrimSpace(line); text != textOrComment.FindString(text) {
			lines = append(lines, strings.TrimRight(line, " \t\r\n"))
		}
	}
	return lines
}

// onlyQuotes reports whether a block repeats a part of an earlier one, and cannot be a solution by itself.
// Having no new line is not enough: a second attempt can delete, move or indent a line of the first.
// Only the text decides and one block runs, so a reply gains nothing by offering several solutions.
func (t Tests) onlyQuotes(block listing, earlier []listing) bool {
	if len(block) == 0 {
		return false
	}
	return block.isSignature() || slices.ContainsFunc(earlier, func(whole listing) bool {
		switch {
		case slices.Equal(block, whole) || !block.isFrom(whole):
			return false
		case block.has(ellipsis) && !whole.has(ellipsis), strings.HasSuffix(block[len(block)-1], ":"):
			return true
		case t.IsProgram():
			// Such a block is `n = int(input())`, or main without its call.
			return !block.matches(writesOutput) || block.hasOnly(notRun)
		}
		return block.endsBeforeResult(whole)
	})
}

// aboveQuotation returns the lines of whole above those that code repeats, with whatever comments.
// It is empty if code is no part of whole.
func aboveQuotation(whole, code string) string {
	quoted := listingOf(code)
	if len(quoted) == 0 {
		return ""
	}
	start := 0
	for line := range strings.Lines(whole) {
		if strings.HasPrefix(line, quoted[0]) && listingOf(whole[start:]).beginsWith(quoted) {
			return whole[:start]
		}
		start += len(line)
	}
	return ""
}

func (l listing) beginsWith(part listing) bool {
	return len(l) >= len(part) && slices.Equal(l[:len(part)], part)
}

// isSignature reports whether a block has functions, and none of them has a body.
func (l listing) isSignature() bool {
	return l.matches(emptyFunction) && l.hasOnly(emptyFunction, noWork)
}

func (l listing) isFrom(whole listing) bool {
	return !slices.ContainsFunc(l, func(line string) bool {
		text := strings.TrimSpace(line)
		return text != ellipsis && !whole.has(text)
	})
}

// endsBeforeResult reports whether a block ends within a function of whole, before that computes its result.
func (l listing) endsBeforeResult(whole listing) bool {
	head := slices.IndexFunc(l, functionStart.MatchString)
	if head < 0 {
		return false
	}
	quoted := l[head:]
	start := slices.Index(whole, quoted[0])
	end := start + len(quoted)
	if start < 0 || end > len(whole) || !slices.Equal(whole[start:end], quoted) {
		return false
	}
	rest := whole[end:]
	if next := slices.IndexFunc(rest, func(line string) bool { return indentOf(line) <= indentOf(quoted[0]) }); next >= 0 {
		rest = rest[:next]
	}
	// A second attempt can drop a last `return -1`, so that the function gives None.
	return rest.matches(returns) && !rest.hasOnly(plainEnding)
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

func (l listing) has(text string) bool {
	return slices.ContainsFunc(l, func(line string) bool { return strings.TrimSpace(line) == text })
}

func (l listing) matches(pattern *lazyregexp.Regexp) bool {
	return slices.ContainsFunc(l, pattern.MatchString)
}

// hasOnly reports whether each line matches one of the patterns.
func (l listing) hasOnly(patterns ...*lazyregexp.Regexp) bool {
	for _, line := range l {
		if !slices.ContainsFunc(patterns, func(p *lazyregexp.Regexp) bool { return p.MatchString(line) }) {
			return false
		}
	}
	return true
}
