package notice

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFinalCountsReplaceEarlyOnesAlsoInAForwardedChannel(t *testing.T) {
	from, to := New(nil), New(nil)
	from.Forward(to)
	var shown, heard []Warning
	to.ShowWith(func(w Warning) { shown = append(shown, w) })
	to.Listen(func(w Warning) { heard = append(heard, w) })
	from.SoFar(Warning{Code: ReplyCut, Text: "1 of 5"})
	from.SoFar(Warning{Code: ReplyCut, Text: "2 of 17"})
	from.SoFar(Warning{Code: TreeSize, Text: "too small"})
	require.Equal(t, []string{"so far, 2 of 17", "so far, too small"}, from.Texts())
	from.Finally(Warning{Code: ReplyCut, Text: "2 of 240"})
	from.Finally(Warning{Code: TreeSize})
	from.SoFar(Warning{Code: ReplyCut, Text: "too late"})
	require.Equal(t, []string{"2 of 240"}, from.Texts())
	require.Equal(t, []string{"2 of 240"}, to.Texts())
	require.Equal(t, []string{"so far, 1 of 5", "so far, too small", "2 of 240"}, Texts(shown))
	require.Len(t, heard, 2, "a counter of warnings counts each once")
}

func TestAnIgnoredWarningHasNoFinalText(t *testing.T) {
	c := New(Rules{"reply-cut": Ignore})
	c.ShowWith(func(w Warning) { t.Error("shown:", w) })
	c.SoFar(Warning{Code: ReplyCut, Text: "1 of 5"})
	c.Finally(Warning{Code: ReplyCut, Text: "2 of 240"})
	require.Empty(t, c.All())
}
