// Package suggest finds the name that a user probably meant.
package suggest

import (
	"fmt"
	"slices"
	"strings"
)

// Nearest returns the known key that is most similar to a wrong one, as a question for the end
// of an error message. It returns an empty text if no key is similar.
func Nearest(key string, known []string) string {
	best, at := "", 1+len(key)/2
	for _, k := range known {
		if d := distance(key, k); d < at {
			best, at = k, d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", best)
}

// IsSlip reports whether two words differ in one letter.
func IsSlip(a, b string) bool { return distance(a, b) == 1 }

// distance returns the Levenshtein distance.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}

// Typo returns the known name of which a text is a misspelling, or "". It is stricter than [Nearest],
// for names where one letter makes another thing: gspo is no misspelling of grpo.
func Typo(text string, known []string) string {
	text = Plain(text)
	best, at := "", 1+len(text)/5
	for _, k := range known {
		if Plain(k) == text {
			return k
		}
		d := distance(text, Plain(k))
		if sortedLetters(text) == sortedLetters(Plain(k)) {
			d = min(d, 1) // swapped letters are one mistake
		}
		if d < at {
			best = k
			at = d
		}
	}
	return best
}

// Plain returns a name in lower case and without separators, so that Dr. GRPO equals dr_grpo.
func Plain(name string) string {
	return strings.NewReplacer("-", "", "_", "", ".", "", " ", "").Replace(strings.ToLower(name))
}

func sortedLetters(text string) string { return string(slices.Sorted(slices.Values([]byte(text)))) }
