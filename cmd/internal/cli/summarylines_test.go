package cli

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/batch/tally"
	"focus/internal/client/downloads"
)

func TestTheLineOfDownloads(t *testing.T) {
	counts := downloads.Counts{"a.org": {Refused: 1}, "b.org": {Fetched: 1, Cached: 2, Failed: 3}}
	require.Equal(t, "b.org: 1 fetched, 2 from the cache, 3 failed; a.org: 0 fetched, 0 from the cache, 1 refused", downloadsText(counts))
	for i := range 21 {
		counts[fmt.Sprint(i)] = downloads.Count{Cached: 1}
	}
	require.Contains(t, downloadsText(counts), "; metrics.jsonl has 3 more")
}

// MEM1 rewrites each prompt, and context tools act when the model calls them. Neither can fold later.
func TestTheAdviceOnFoldsHoldsWithoutATrigger(t *testing.T) {
	require.Equal(t, "3; 2 freed nothing or stayed above a trigger: if the manager has one, raise it or keep fewer turns", foldsText(tally.Folds{Count: 3, FreedNothing: 2}))
	require.Equal(t, "4; 2 freed nothing or stayed above a trigger", foldsText(tally.Folds{Count: 4, FreedNothing: 2}))
}

func TestOnlyCutNotesGetTheAdviceToAllowLongerOnes(t *testing.T) {
	require.Contains(t, foldsText(tally.Folds{Count: 3, Measured: 3, Cut: 1}), "; 1 with truncated notes: see `focus help fold-cut`")
	require.NotContains(t, foldsText(tally.Folds{Count: 3, Measured: 3, FreedNothing: 3}), "fold-cut")
}
