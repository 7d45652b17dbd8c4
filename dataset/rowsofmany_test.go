package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRowsOfEachAreThoseOfRows(t *testing.T) {
	for _, batchRows := range []int{1, 2, 100} {
		cfg := config(t, t.TempDir())
		cfg.BatchRows = batchRows
		write(t, cfg, simple("first"), branched("tree"), folded("last"), failedGroup("broken"))
		run, err := Read(cfg.Dir)
		require.NoError(t, err)
		parts, err := run.Indexes()
		require.NoError(t, err)
		for _, every := range []int{1, 2, 3} {
			var chosen []int
			var want, got [][]*Sample
			for i := every - 1; i < len(parts[0].Rollouts); i += every {
				chosen = append(chosen, i)
				rows, err := run.Rows(parts[0], i)
				require.NoError(t, err)
				if rows != nil {
					want = append(want, rows)
				}
			}
			for rows, err := range run.RowsOfEach(parts[0], chosen) {
				require.NoError(t, err)
				got = append(got, rows)
			}
			require.NotEmpty(t, want)
			require.Equal(t, want, got, "batches of %d rows, rollouts %v", batchRows, chosen)
		}
	}
}
