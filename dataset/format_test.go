package dataset

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/apache/arrow/go/v17/arrow"
	"github.com/apache/arrow/go/v17/arrow/ipc"
	"github.com/stretchr/testify/require"
)

const formatRule = "a released format never changes: a new column raises FormatVersion by 2 and has the odd number in since, " +
	"and a struct gets no new field. See storageOf"

// The releases wrote the runs in cmd/testdata themselves, so -update cannot make them agree with a changed schema.
func TestStoredFormatsKeepTheirColumns(t *testing.T) {
	seen := map[int]bool{}
	for _, pattern := range []string{"../cmd/testdata/released/*/*/run", "testdata/v*"} {
		manifests, err := filepath.Glob(filepath.Join(pattern, ManifestName))
		require.NoError(t, err)
		require.NotEmpty(t, manifests, pattern)
		for _, path := range manifests {
			run, err := Read(filepath.Dir(path))
			require.NoError(t, err)
			format := run.Manifest.Format
			for _, shard := range run.Manifest.Shards {
				of, _, _ := shard.parse()
				require.NoError(t, run.openShard(shard, func(rd *ipc.Reader, _ *meter) error {
					require.Equal(t, described(rd.Schema().Fields()), described(of.columns(format)), "%s of %s: %s", shard.Name, run.Dir, formatRule)
					return nil
				}))
				seen[format] = true
			}
		}
	}
	for format := oldestFormat; format <= repeatingFormat; format++ {
		require.True(t, seen[format], "no stored run has format %d: run TestGoldenRun with -update", format)
	}
}

func described(fields []arrow.Field) []string {
	var out []string
	for _, f := range fields {
		out = append(out, f.String())
	}
	return out
}

func TestFormatsComeInPairs(t *testing.T) {
	for format, want := range map[int]LargeColumns{
		1: "repeat", 2: "repeat", 3: "repeat", 4: "repeat", 5: "repeat", 6: "once", 7: "repeat", 8: "once",
	} {
		require.Equal(t, want, storageOf(format), "format %d", format)
	}
	for _, setting := range []LargeColumns{largeRepeated, largeOnce} {
		require.Equal(t, setting, storageOf(setting.Format()), formatRule)
		require.True(t, readable(setting.Format()))
	}
	require.False(t, readable(largeOnce.Format()+1))
	for column, format := range since {
		require.LessOrEqual(t, format, FormatVersion, "no run would have the column %s: %s", column, formatRule)
		require.Equal(t, largeRepeated, storageOf(format), "column %s: %s", column, formatRule)
	}
}

func TestTheManualHasEachFormat(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/formats.md")
	require.NoError(t, err)
	wanted := []string{fmt.Sprintf("focus reads formats %d to %d. It writes new runs in %d, or in %d ", oldestFormat, FormatVersion, FormatVersion, repeatingFormat)}
	for _, column := range slices.Sorted(maps.Keys(since)) {
		wanted = append(wanted, fmt.Sprintf(`(?m)^\| %d \|.*\x60%s\x60`, since[column], column))
	}
	for _, pattern := range wanted {
		ok, err := regexp.Match(pattern, page)
		require.NoError(t, err)
		require.True(t, ok, "the section Versions of formats.md lacks %s", pattern)
	}
}
