package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVerifyFindsATreeTwiceHoweverFewIDsItKeeps(t *testing.T) {
	for _, again := range [][]Tree{nil, goldenGroups()[:1]} {
		cfg := config(t, t.TempDir())
		cfg.ForgetTrees, cfg.ShardBytes = true, 1
		write(t, cfg, append(goldenGroups(), again...)...)
		want, err := Verify(cfg.Dir)
		require.NoError(t, err)
		require.Equal(t, again == nil, want.OK())
		got, err := verify(cfg.Dir, memoryOf(t), 1, nil)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}
