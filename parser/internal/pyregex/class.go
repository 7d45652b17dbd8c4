package pyregex

import (
	"slices"
	"unicode"
)

// class is a set of characters.
type class func(rune) bool

func only(c rune) class { return func(r rune) bool { return r == c } }

func between(low, high rune) class { return func(r rune) bool { return low <= r && r <= high } }

func not(c class) class { return func(r rune) bool { return !c(r) } }

func union(all []class) class {
	return func(r rune) bool {
		return slices.ContainsFunc(all, func(c class) bool { return c(r) })
	}
}

// IsWord reports whether a character belongs to the class \w of Python's module regex.
func IsWord(r rune) bool {
	if r < 0x80 {
		return r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r)
	}
	return unicode.In(r, unicode.L, unicode.M, unicode.Nd, unicode.Nl, unicode.Pc, unicode.Other_Alphabetic, unicode.Join_Control)
}

// namedClass returns the set of characters that an escape such as \w stands for, or nil if the letter names no set.
func namedClass(letter rune) class {
	switch letter {
	case 'w':
		return IsWord
	case 's':
		return unicode.IsSpace
	case 'd':
		return unicode.IsDigit
	case 'W', 'S', 'D':
		return not(namedClass(unicode.ToLower(letter)))
	}
	return nil
}
