package codetests

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"focus/internal/text/lazyregexp"
)

// tolerance is the absolute or relative error that programming contests usually allow in a number. checker.py has the
// same value.
const tolerance = 1e-6

// maxErrorOfInteger keeps the relative tolerance from taking 1000000001.0 for 1000000000.
const maxErrorOfInteger = 1e-3

// decimalNumber matches a plain decimal number. It leaves out what ParseFloat would also read, such as "nan", "inf" and
// "0x1p-2".
var decimalNumber = lazyregexp.New(`^[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?$`)

// sameOutput reports whether a program's output equals the expected one. It compares all lines that are not empty, word
// by word. So "1  2 \r\n" is "1 2", but "1\n2" is not. relative is the relative tolerance of decimal fractions.
func sameOutput(got, want string, relative float64) bool {
	return slices.EqualFunc(wordsByLine(got), wordsByLine(want), func(got, want []string) bool {
		return slices.EqualFunc(got, want, func(got, want string) bool { return sameWord(got, want, relative) })
	})
}

func wordsByLine(text string) (lines [][]string) {
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, words)
		}
	}
	return lines
}

func sameWord(got, want string, relative float64) bool {
	if got == want {
		return true
	}
	// Only numbers can be written in two ways. "yes" is not "YES", as in LiveCodeBench's grade_stdio.
	if !decimalNumber.MatchString(got) || !decimalNumber.MatchString(want) {
		return false
	}
	// Two integers are compared as texts, because "007" can be a string of digits.
	wantsInteger := !strings.ContainsAny(want, ".eE")
	if wantsInteger && !strings.ContainsAny(got, ".eE") {
		return false
	}
	// A float cannot tell integers of more than 15 digits apart.
	if wantsInteger && len(want) > 15 {
		integer, fraction, _ := strings.Cut(got, ".")
		return integer == want && strings.Trim(fraction, "0") == ""
	}
	gotNumber, gotErr := strconv.ParseFloat(got, 64)
	wantNumber, wantErr := strconv.ParseFloat(want, 64)
	// A number such as 1.0e999 becomes infinite, and its tolerance would admit any answer.
	if gotErr != nil || wantErr != nil {
		return false
	}
	// A right program may print 0.3333333 where the row has 0.33333333333, or 2.0000000000000004 for 2. APPS accepts
	// both. LiveCodeBench would refuse them, because it compares decimals exactly.
	allowed := max(tolerance, relative*math.Abs(wantNumber))
	if wantsInteger {
		allowed = min(allowed, maxErrorOfInteger)
	}
	return math.Abs(gotNumber-wantNumber) <= allowed
}
