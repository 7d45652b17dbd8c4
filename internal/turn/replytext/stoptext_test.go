package replytext

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFirst(t *testing.T) {
	for _, c := range []struct {
		name, text string
		seen       int
		stops      []string
		want       string
		end        int
	}{
		{"none", "abc", 0, []string{"x", ""}, "", 0},
		{"the one that ends first, not the one that begins first", "abcd", 0, []string{"abcd", "bc"}, "bc", 3},
		{"the order of the list breaks a tie", "abc", 0, []string{"c", "abc"}, "c", 3},
		{"one that ends in the text that was seen", "ab ab", 2, []string{"ab"}, "ab", 5},
		{"one that begins in the text that was seen", "ab ab", 1, []string{"ab"}, "ab", 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			stop, end := FirstStop(c.text, c.seen, c.stops)
			require.Equal(t, c.want, stop)
			require.Equal(t, c.end, end)
		})
	}
}
