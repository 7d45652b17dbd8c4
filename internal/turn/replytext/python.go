package replytext

import (
	"regexp"
	"strings"
)

var (
	// languageName also matches "c++" and "python:solution.py".
	languageName = regexp.MustCompile(`^\w([\w+#:./-]*[\w+#])?$`)
	pythonName   = regexp.MustCompile(`^py(thon)?3?(:\S+)?$`)
	endsWithTag  = regexp.MustCompile(`(<\w+>|\[[A-Z]+\])\s*$`)
)

// closesBeforeText reports whether a line of Python closes its block although text follows the fence, as in
// "```</answer>". code is what stands before the fence. quote is the result of [openQuote] for the lines before.
func closesBeforeText(opening marker, quote, line string) (code string, ok bool) {
	fence := "```"
	if opening.tildes {
		fence = "~~~"
	}
	code, after, found := strings.Cut(line, fence)
	if !found || openQuote(quote, code) != "" {
		// A program that writes Markdown has fences in its strings.
		return "", false
	}
	after = strings.TrimSpace(strings.TrimLeft(after, fence))
	if strings.TrimSpace(code) != "" {
		return code, strings.HasPrefix(after, "</")
	}
	// "```go" and "```ls```" begin something. A fence without text is left to the syntax.
	return "", after != "" && !languageName.MatchString(after) && !strings.Contains(after, fence)
}

// openQuote returns what is open after a piece of Python: the quotes of a string, "#" for a comment, or nothing.
// quote is what was open before it.
func openQuote(quote, code string) string {
	for i := 0; i < len(code); i++ {
		switch rest := code[i:]; {
		case rest[0] == '\n' && len(quote) == 1:
			quote = ""
		case quote == "#":
		case rest[0] == '\\':
			i++
		case quote != "":
			if strings.HasPrefix(rest, quote) {
				i += len(quote) - 1
				quote = ""
			}
		case strings.HasPrefix(rest, `"""`) || strings.HasPrefix(rest, "'''"):
			quote = rest[:3]
			i += 2
		case strings.Contains(`"'#`, rest[:1]):
			quote = rest[:1]
		}
	}
	return quote
}
