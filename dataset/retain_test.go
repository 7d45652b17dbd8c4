package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOldShardsLeaveUnderAReader(t *testing.T) {
	cfg, trees := config(t, t.TempDir()), []Tree{simple("a"), simple("b"), simple("c"), simple("d")}
	cfg.ShardBytes, cfg.ForgetTrees = 1, true
	write(t, cfg, trees[:3]...)
	early, err := Read(cfg.Dir)
	require.NoError(t, err)
	cfg.MaxBytes = early.Manifest.Pairs()[0].Bytes() * 29 / 10
	w, err := Resume(cfg)
	require.NoError(t, err)
	require.NoError(t, w.Write(build(t, trees[3])))
	require.Empty(t, w.Trees())
	require.NoError(t, w.Close())

	report := proved(t, cfg.Dir)
	require.Equal(t, []int{2, 4}, []int{report.Groups, report.Deleted})
	late, err := Read(cfg.Dir)
	require.NoError(t, err)
	var followed []any
	for i, run := range []*Run{early, late} {
		for g, err := range run.Groups(i * len(early.Manifest.Shards)) {
			require.NoError(t, err)
			followed = append(followed, g.Tree)
		}
	}
	require.Equal(t, []any{trees[2].ID, trees[3].ID}, followed)
	parts, err := early.Indexes()
	require.NoError(t, err)
	require.Len(t, parts, 1)
}
