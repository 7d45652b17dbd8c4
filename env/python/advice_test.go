package python

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAPlainFunctionIsToldToBeAsync(t *testing.T) {
	require.Equal(t, "Make the function async", (&code{hasNoThreads: true}).adviceOnWaits("more"))
	require.Equal(t, "Await what the function waits for", (&code{hasNoThreads: true, async: true}).adviceOnWaits("more"))
	require.Regexp(t, "threads.*must await", (&code{async: true}).adviceOnWaits("more"))
	require.Regexp(t, "threads.*more$", (&code{}).adviceOnWaits("more"))
}
