package dataset

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

// large makes a run with shards that are worth a place in the cache.
func large(t *testing.T) (dir string, run *Run) {
	t.Helper()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	dir = t.TempDir()
	big := branched("big")
	big.Task.Meta = json.RawMessage(`"` + strings.Repeat("x", minCached) + `"`)
	cfg := config(t, dir)
	cfg.BatchRows = 1
	write(t, cfg, simple("first"), big, folded("last"), failedGroup("broken"))
	run, err := Read(dir)
	require.NoError(t, err)
	return dir, run
}

func TestIndexIsTheSameFromTheCache(t *testing.T) {
	slowtest.Mark(t)
	_, run := large(t)
	built, err := run.Indexes()
	require.NoError(t, err)
	kept, err := filepath.Glob(os.Getenv("XDG_CACHE_HOME") + "/focus/index/*")
	require.NoError(t, err)
	require.Len(t, kept, 1)
	read, err := run.Indexes()
	require.NoError(t, err)
	require.Equal(t, built, read)

	text, err := os.ReadFile(kept[0])
	require.NoError(t, err)
	text[len(text)/2] ^= 1
	require.NoError(t, os.WriteFile(kept[0], text, 0o600))
	again, err := run.Indexes()
	require.NoError(t, err, "a damaged cache does not matter")
	require.Equal(t, built, again)
}

func TestOneRolloutIsReadWithoutTheRest(t *testing.T) {
	slowtest.Mark(t)
	dir, run := large(t)
	parts, err := run.Indexes()
	require.NoError(t, err)
	want := map[rollout.SampleID]*Sample{}
	for s, err := range run.Samples() {
		require.NoError(t, err)
		want[s.SampleID] = s
	}
	for i, e := range parts[0].Rollouts {
		rows, err := run.Rows(parts[0], i)
		require.NoError(t, err)
		require.Equal(t, e.ID == "", len(rows) == 0)
		for _, s := range rows {
			require.Equal(t, want[s.SampleID], s)
			delete(want, s.SampleID)
		}
	}
	require.Empty(t, want, "each row belongs to a rollout")

	// A flipped bit is found, but only by those who read its batch.
	path := filepath.Join(dir, filepath.FromSlash(run.Manifest.Shards[0].Name))
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	at := parts[0].at.Samples.Batches[0]
	file[at.From+at.Bytes/2] ^= 1
	require.NoError(t, os.WriteFile(path, file, 0o600))
	_, err = run.Rollout(string(parts[0].Rollouts[0].ID))
	require.ErrorIs(t, err, ErrDamaged)
	_, err = run.Rollout(string(parts[0].Rollouts[1].ID))
	require.NoError(t, err)
}

func TestQueries(t *testing.T) {
	p := &Part{
		Trees: []TreeEntry{{Task: "calc-1", ZeroSpread: true, Scored: 2, Reward: 1}, {Task: "two words"}},
		Rollouts: []Entry{
			{ID: "a", Scored: true, Reward: 0, Stop: rollout.StopAnswered, Tokens: 10, Tools: "add search ", Mistakes: "tool_refused "},
			{ID: "b", Scored: true, Reward: 1, Stop: rollout.StopMaxSteps, Truncated: true, Tokens: 5000, Folds: 2},
			{ID: "c", Tree: 1, Stop: rollout.StopFailed, Invalid: InvalidFailed, Micros: 2e6},
			{ID: "p", Tree: 1, Probe: true, Scored: true},
		},
	}
	for query, want := range map[string]string{
		"": "abc", "reward:0": "a", "reward:none": "c", "reward:>=0": "ab", "reward:<1": "a", "mean:0.5": "ab",
		"task:calc*": "ab", "task:calc": "", `task:"two words"`: "c", "stop:answered": "a", "call:refused": "a", "tool:search": "a", "tool:sea": "",
		"valid:no": "c", "valid:yes": "ab", "is:fold": "b", "is:cut": "b", "is:failed": "c", "is:flat": "ab", "is:zero-variance": "ab", "is:truncated": "b", "is:probe": "p",
		"tokens:>4000": "b", "seconds:2": "c", "reward:0 stop:max_steps": "", "id:b": "b", "id:p": "p", "id:b is:probe": "",
	} {
		q, err := ParseQuery(query)
		require.NoError(t, err, query)
		got := ""
		for i := range p.Rollouts {
			if q.Match(p, &p.Rollouts[i]) {
				got += string(p.Rollouts[i].ID)
			}
		}
		require.Equal(t, want, got, query)
	}
	for query, says := range map[string]string{
		"reward:much": "want a number", "reward:nan": "want a number", "reward:=>1": "use <, <=, > or >=", "is:odd": "want is:fold", "valid:1": "valid:yes or valid:no", "color:red": "before the colon",
	} {
		_, err := ParseQuery(query)
		require.ErrorContains(t, err, says, query)
	}
	q, err := ParseTrainingQuery(`"some text" reward:1`, nil)
	require.NoError(t, err)
	require.True(t, q.Match(p, &p.Rollouts[1]), "an index has no text")
}

func TestPassAt(t *testing.T) {
	l := TaskLine{Scored: 4, Positive: 1}
	for k, want := range map[int]float64{1: 0.25, 2: 0.5, 4: 1} {
		got, ok := l.PassAt(k)
		require.True(t, ok)
		require.InDelta(t, want, got, 1e-12, "k = %d", k)
	}
	_, ok := l.PassAt(5)
	require.False(t, ok)
}
