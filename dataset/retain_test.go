package dataset

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/rollout"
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

func TestSecondsCountForTheLimitAndLeaveWithTheirShards(t *testing.T) {
	cfg := config(t, t.TempDir())
	cfg.ShardBytes = 1
	cfg.MaxBytes = 150_000
	w, err := Create(cfg)
	require.NoError(t, err)
	for _, name := range []string{"a", "b"} {
		rows := build(t, simple(name))
		rows.Seconds = map[int32]rollout.Seconds{}
		for node := range int32(1000) {
			rows.Seconds[node] = rollout.Seconds{Reward: 2}
		}
		require.NoError(t, w.Write(rows))
	}
	require.NoError(t, w.Close())

	require.NoFileExists(t, notesFile(cfg.Dir, secondsDir, 0))
	run, err := Read(cfg.Dir)
	require.NoError(t, err)
	require.Less(t, 2*run.Manifest.Pairs()[0].Bytes(), cfg.MaxBytes, "both pairs would fit without their seconds")
	parts, err := run.Indexes()
	require.NoError(t, err)
	require.Len(t, parts, 1)
	require.EqualValues(t, 2e6, parts[0].Rollouts[0].Micros)
}
