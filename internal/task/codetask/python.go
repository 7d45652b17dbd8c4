package codetask

import (
	"slices"
	"strings"

	"focus/internal/text/lazyregexp"
)

// These read Python by patterns. The code of a reply need not be valid, and reading rows needs no Python.
var (
	word       = lazyregexp.New(`[\pL_][\pL\d_]*`)
	identifier = lazyregexp.New(`^[\pL_][\pL\d_]*$`)
	definition = lazyregexp.New(`(?m)^(?:(?:async[ \t]+)?def|class)[ \t]+([\pL\d_]+)`)
	assignment = lazyregexp.New(`(?m)^([\pL_][\pL\d_]*)[ \t]*(?::[^=\n]+)?=[^=]`)
	importLine = lazyregexp.New(`(?m)^(?:from[ \t]+([\w.]+)[ \t]+import[ \t]+([\w*(].*)|import[ \t]+([\w., \t]+?))[ \t\r]*$`)
	usedName   = lazyregexp.New(`\.?[\pL\d_]+`)
	// binding matches more than the names that code binds, and never less.
	binding       = lazyregexp.New(`(?m)^[ \t]*[\pL\d_ \t,*()\[\]]+(?::[^=\n]+)?=[^=]|\w+[ \t]*:?=[^=]|\bfor\b.*?\bin\b|\bdef\b[^)]*|\blambda\b[^:]*|\b(?:class|as)[ \t]+\w+|\bimport\b.*`)
	textOrComment = lazyregexp.New(`(?s)""".*?"""|'''.*?'''|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'|#[^\n]*`)
)

// withoutTexts returns code without its strings and comments.
func withoutTexts(code string) string { return textOrComment.ReplaceAllString(code, `""`) }

func firstGroups(pattern *lazyregexp.Regexp, code string) (names []string) {
	for _, m := range pattern.FindAllStringSubmatch(code, -1) {
		names = append(names, m[1])
	}
	return names
}

// definedNames returns the functions and classes at the top level of a program.
func definedNames(code string) []string { return firstGroups(definition, code) }

// calledNames returns the names that code calls, without methods, in the order of their first call.
func calledNames(code string) (names []string) {
	// A pattern would take a tenth of a second for the megabyte of some tests.
	for before := range strings.SplitSeq(code[:strings.LastIndexByte(code, '(')+1], "(") {
		before = strings.TrimRight(before, " ")
		rest := strings.TrimRightFunc(before, isNameRune)
		name := before[len(rest):]
		if name != "" && !strings.HasSuffix(rest, ".") && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

func isNameRune(r rune) bool {
	return r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r > 127
}

// unboundNames returns the names that code uses and binds nowhere. Keywords and builtins are among them.
func unboundNames(code string) []string {
	code = withoutTexts(code)
	bound := word.FindAllString(strings.Join(binding.FindAllString(code, -1), " "), -1)
	used := usedName.FindAllString(code, -1)
	slices.Sort(used)
	return slices.DeleteFunc(slices.Compact(used), func(name string) bool { return name[0] == '.' || slices.Contains(bound, name) })
}

// importsOf returns the packages that the top level of a program imports, and the names that it gets by that.
func importsOf(code string) (packages, names []string) {
	for _, m := range importLine.FindAllStringSubmatch(code, -1) {
		from := m[1]
		for entry := range strings.SplitSeq(m[2]+m[3], ",") {
			imported, alias, hasAlias := strings.Cut(entry, " as ")
			if !hasAlias {
				alias = imported
			}
			if from != "" {
				imported = from
			}
			packages = append(packages, word.FindString(imported))
			names = append(names, word.FindString(alias))
		}
	}
	return distinct(packages), distinct(names)
}

// countEntries returns the length of a list of lists or tuples, in JSON or Python. text begins after its "[".
func countEntries(text string) (count int) {
	depth := 0
	var quote byte
	for i := 0; i < len(text) && depth >= 0; i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote = c
		case c == '[' || c == '(':
			if depth == 0 {
				count++
			}
			depth++
		case c == ']' || c == ')':
			depth--
		}
	}
	return count
}
