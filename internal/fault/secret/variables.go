package secret

import (
	"cmp"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"focus/internal/text/lazyregexp"
)

// Variables hides the secrets among the variables of one program in what that program has printed. Its scope is
// so small that it can hide values of any length. The zero value hides nothing.
type Variables struct {
	// unique are hidden wherever they stand, and short only where they are a whole word.
	unique Set
	short  []string
}

var (
	// notSecret matches a path or a few words.
	notSecret = lazyregexp.New(`^([./~]|[\pL ]* [\pL ]*$)`)
	// escape matches the end of a text whose last letter or digit belongs to an escape, as in "key:\n" or "key%3D".
	escape = lazyregexp.New(`(\\[nrt]|%[[:xdigit:]]{2}|\x1b\[[\d;]*m)$`)
)

// OfVariables returns the secrets of variables that are written as NAME=value. The name tells that a value is a
// secret, as in DB_PASSWORD. Under any other name, only a value that stands out from usual text is hidden.
func OfVariables(environ []string) *Variables {
	v := &Variables{}
	for _, entry := range environ {
		name, value, _ := strings.Cut(entry, "=")
		name = snake(name)
		named := sureName.MatchString(name) || likelyName.MatchString(name) && !plainName.MatchString(name)
		_, inside := inText(value) // such as the password of a URL
		switch {
		case named:
			v.add(append(inside, value)...)
		case len(inside) > 0:
			v.add(inside...)
		case !common.MatchString(value) && !notSecret.MatchString(value) && !strings.Contains(value, "://"):
			v.add(value)
		}
	}
	slices.SortFunc(v.short, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	return v
}

func (v *Variables) add(values ...string) {
	v.unique.add(values)
	for _, value := range values {
		if value != "" && common.MatchString(value) {
			v.short = append(v.short, value, url.QueryEscape(value))
		}
	}
}

// Hide masks the secrets in a text. v may be nil.
func (v *Variables) Hide(text string) string {
	if v == nil {
		return text
	}
	text = v.unique.Hide(text)
	for _, value := range v.short {
		text = hideWord(text, value)
	}
	return text
}

// hideWord masks a value, but not within a longer word or number: the secret "test" leaves "pytest" as it is.
func hideWord(text, value string) string {
	var b strings.Builder
	done := 0
	for from := 0; ; {
		found := strings.Index(text[from:], value)
		if found < 0 {
			return b.String() + text[done:]
		}
		start := from + found
		end := start + len(value)
		before, _ := utf8.DecodeLastRuneInString(text[:start])
		after, _ := utf8.DecodeRuneInString(text[end:])
		beginsWord := !inWord(before) || escape.MatchString(text[max(0, start-16):start])
		if !beginsWord || inWord(after) {
			from = start + 1
			continue
		}
		b.WriteString(text[done:start] + Mask)
		done, from = end, end
	}
}

func inWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
