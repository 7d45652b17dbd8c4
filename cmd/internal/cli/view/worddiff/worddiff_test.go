package worddiff

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestPieces(t *testing.T) {
	for _, c := range []struct {
		before, after string
		want          []Piece
	}{
		{"", " \n", nil},
		{"", "a b", []Piece{{Added, "a b", 2}}},
		{"a b", "", []Piece{{Dropped, "a b", 2}}},
		{"a b", "a\n\tb ", []Piece{{Same, "a\n\tb", 2}}},
		{"in the hall now", "in the old garden now", []Piece{{Same, "in the", 2}, {Dropped, " hall", 1}, {Added, " old garden", 2}, {Same, " now", 1}}},
		{"密码是12", "密码是34", []Piece{{Same, "密码是", 3}, {Dropped, "12", 1}, {Added, "34", 1}}},
		{"a \xff", "a \xfe", []Piece{{Same, "a", 1}, {Dropped, " \xff", 1}, {Added, " \xfe", 1}}},
	} {
		require.Equal(t, c.want, Between(c.before, c.after), "from %q to %q", c.before, c.after)
	}
}

// longestCommon is the algorithm of the textbooks.
func longestCommon(a, b []string) int {
	row := make([]int, len(b)+1)
	for _, word := range a {
		last := slices.Clone(row)
		for j := range b {
			row[j+1] = max(row[j], last[j+1])
			if word == b[j] {
				row[j+1] = last[j] + 1
			}
		}
	}
	return row[len(b)]
}

// sameWords checks that the pieces give both texts back, and counts the words that have stayed.
func sameWords(t require.TestingT, a, b []string) (same int) {
	var before, after []string
	for _, p := range Between(strings.Join(a, " "), strings.Join(b, " ")) {
		words := strings.Fields(p.Text)
		require.Len(t, words, p.Words)
		if p.Kind != Added {
			before = append(before, words...)
		}
		if p.Kind != Dropped {
			after = append(after, words...)
		}
		if p.Kind == Same {
			same += p.Words
		}
	}
	require.True(t, slices.Equal(a, before) && slices.Equal(b, after))
	return same
}

func TestNoShorterDifferenceExists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		least := rapid.SampledFrom([]int{0, 60, 130}).Draw(t, "least")
		text := rapid.SliceOfN(rapid.SampledFrom(strings.Fields("a b c d e f g")), least, 200)
		a, b := text.Draw(t, "a"), text.Draw(t, "b")
		require.Equal(t, longestCommon(a, b), sameWords(t, a, b))
	})
}

func numbered(prefix string, n int) (words []string) {
	for i := range n {
		words = append(words, fmt.Sprint(prefix, i))
	}
	return words
}

func TestTextsOfSeveralWindows(t *testing.T) {
	a := numbered("a", 3*Window)
	b := slices.Concat(a[:10], numbered("new", 1000), a[10:Window], a[Window+1500:], []string{"end"})
	require.Equal(t, len(a)-1500, sameWords(t, a, b))
	require.Equal(t, len(a)-1500, sameWords(t, b, a))
	require.Zero(t, sameWords(t, a, numbered("b", 2*Window)))
	require.Zero(t, sameWords(t, nil, a))
}

// Ten times the words should take about ten times as long.
func BenchmarkBetween(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		words := numbered("w", n)
		before := strings.Join(words, " ")
		slices.Reverse(words)
		after := strings.Join(words, " ")
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				Between(before, after)
			}
		})
	}
}
