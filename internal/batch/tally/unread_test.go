package tally

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/fault/secret"
)

func TestPoorlyRead(t *testing.T) {
	for _, c := range []struct {
		calls, unread int
		want          bool
	}{{0, 0, false}, {19, 19, false}, {20, 6, false}, {20, 7, true}, {3000, 1000, false}, {3000, 1001, true}} {
		require.Equal(t, c.want, Tally{Calls: c.calls, Unread: c.unread}.PoorlyRead(), "%d of %d", c.unread, c.calls)
	}
}

func TestAnExampleHasNoPartOfASecret(t *testing.T) {
	const password = "my-long-password"
	text := strings.Repeat(" ", exampleRunes/2-len(password)+1) + password + strings.Repeat(" ", exampleRunes)
	require.NotContains(t, shortened(secret.With(t.Context(), password), text), "my-long")
}
