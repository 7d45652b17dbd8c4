package summary_test

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"focus/context/internal/summary"
)

func TestShortenCutsTheLongestPartsAndKeepsBothEnds(t *testing.T) {
	long := "first " + strings.Repeat("é", 2000) + " last"
	for _, parts := range [][]string{{long, "short", long}, append(strings.Split(strings.Repeat("first,", 900), ","), "last")} {
		got := summary.Shorten(parts, 1001)
		require.InDelta(t, 1001, len(got), 100)
		require.True(t, utf8.ValidString(got))
		require.Regexp(t, `(?s)^first.*characters are left out.*last$`, got)
		require.Equal(t, parts[1] == "short", strings.Contains(got, "\n\nshort\n\n"))
		require.Equal(t, summary.Join(parts), summary.Shorten(parts, 1<<20))
	}
}
