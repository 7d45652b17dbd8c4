package dataset

import (
	"errors"
	"runtime"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
)

func TestASummaryKeepsNoPart(t *testing.T) {
	cfg := config(t, t.TempDir())
	cfg.ShardBytes = 1
	write(t, cfg, simple("a"), branched("b"), folded("c"), failedGroup("d"))
	run, err := Read(cfg.Dir)
	require.NoError(t, err)
	var read []weak.Pointer[Entry]
	watched := func(yield func(*Part, error) bool) {
		for p, err := range run.Parts() {
			require.NoError(t, err)
			runtime.GC()
			for i, entries := range read {
				require.Nil(t, entries.Value(), "part %d is still in memory", i)
			}
			read = append(read, weak.Make(&p.Rollouts[0]))
			require.True(t, yield(p, nil))
		}
	}
	sum, err := SummarizeParts(watched, Query{}, 0)
	require.NoError(t, err)
	require.Len(t, read, 4)
	parts, err := run.Indexes()
	require.NoError(t, err)
	require.Equal(t, Summarize(parts, Query{}, 0), sum)
}

func TestASummaryEndsWithTheErrorOfAPart(t *testing.T) {
	broken := errors.New("broken")
	_, err := SummarizeParts(func(yield func(*Part, error) bool) { yield(nil, broken) }, Query{}, 0)
	require.ErrorIs(t, err, broken)
}

func TestATaskRepeatsOnlyWithItsSourceAndItsID(t *testing.T) {
	early := &Part{Trees: []TreeEntry{{Source: "a", Task: "bc"}, {}}}
	late := &Part{Trees: []TreeEntry{{Source: "ab", Task: "c"}, {Task: "bc"}, {}, {Source: "a", Task: "bc"}}}
	require.Equal(t, 1, Summarize([]*Part{early, late}, Query{}, 0).Repeats)
}
