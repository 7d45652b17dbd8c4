package tinylm

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/internal/host/hostlimit"
)

const gib = 1 << 30

// qwenShape is the shape of Qwen3-0.6B.
var qwenShape = Config{Hidden: 1024, Layers: 28, Heads: 16, KVHeads: 8, HeadDim: 128, FF: 3072, Vocab: 151936, Window: 40960, Tied: true}

func meminfo(totalGiB, freeGiB int) string {
	return fmt.Sprintf("MemTotal: %d kB\nMemAvailable: %d kB\n", totalGiB<<20, freeGiB<<20)
}

// fakeHost returns the root of a machine with a cgroup. A limit of -1 is none.
func fakeHost(t *testing.T, meminfo string, limit, used int64) string {
	root := t.TempDir()
	require.NoError(t, os.CopyFS(root, fstest.MapFS{
		"proc/meminfo":        {Data: []byte(meminfo)},
		"proc/self/cgroup":    {Data: []byte("0::/\n")},
		"proc/self/mountinfo": {Data: []byte("30 20 0:26 / /cg rw - cgroup2 cgroup2 rw\n")},
		"cg/memory.max":       {Data: fmt.Append(nil, limit)},
		"cg/memory.current":   {Data: fmt.Append(nil, used)},
	}))
	return root
}

func TestCacheSize(t *testing.T) {
	weights := qwenShape.weightBytes(0)
	short := qwenShape
	short.Window = 64
	for name, c := range map[string]struct {
		shape             Config
		key               int
		meminfo           string
		limit, used, want int64
	}{
		"a laptop":                    {qwenShape, 0, meminfo(8, 2), -1, 0, (8*gib - weights) / 4},
		"a full laptop":               {qwenShape, 0, meminfo(8, 1), -1, 0, 256 << 20},
		"a container":                 {qwenShape, 0, meminfo(512, 500), 6 * gib, 3 * gib, (6*gib - weights) / 4},
		"a full container":            {qwenShape, 0, meminfo(512, 500), 6 * gib, 5 * gib, 256 << 20},
		"a small container":           {qwenShape, 0, meminfo(512, 500), weights + 400, 0, 100},
		"an unknown machine":          {qwenShape, 0, "", -1, 0, 256 << 20},
		"a short window":              {short, 0, meminfo(512, 500), -1, 0, 32 * 64 * 4 * (28*2*8*128 + 1024)},
		"the embedded model":          {bundledShape, 0, meminfo(512, 500), -1, 0, 256 << 20},
		"the key on a full laptop":    {qwenShape, gib, meminfo(8, 1), -1, 0, gib},
		"the key turns the cache off": {qwenShape, -1, meminfo(8, 8), -1, 0, 0},
	} {
		if c.meminfo == "" && runtime.GOOS == "darwin" {
			continue // it tells its memory without files
		}
		size := newCacheSize(&Model{Config: c.shape}, c.key, hostlimit.Look(fakeHost(t, c.meminfo, c.limit, c.used)))
		require.True(t, size.holds(c.want), name)
		require.False(t, size.holds(c.want+1), name)
	}
}

func TestTheCacheStopsGrowingWhenOthersTakeTheMemory(t *testing.T) {
	root := fakeHost(t, meminfo(8, 6), -1, 0)
	size := newCacheSize(&Model{Config: qwenShape}, 0, hostlimit.Look(root))
	require.True(t, size.holds(cacheStep+1))
	require.NoError(t, os.WriteFile(filepath.Join(root, "proc/meminfo"), []byte(meminfo(8, 1)), 0o666))
	require.False(t, size.holds(2*cacheStep+1))
	require.True(t, size.holds(2*cacheStep))
	require.NoError(t, os.WriteFile(filepath.Join(root, "proc/meminfo"), []byte(meminfo(8, 6)), 0o666))
	new(prefixCache).init(size, 1)
	require.True(t, size.holds(2*cacheStep+1), "the cache of the next weights grows again")
}

func TestWeightBytes(t *testing.T) {
	for f := range forms {
		m := randomModelIn(f, bundledShape, 1)
		rows := len(m.embed.panels)
		for _, l := range m.layers {
			rows += len(l.qkv.panels) + len(l.out.panels) + len(l.gateUp.panels) + len(l.down.panels)
		}
		require.EqualValues(t, 4*lanes*rows, m.weightBytes(f))
		m.Tied = false
		require.EqualValues(t, 4*lanes*(rows+len(m.head.panels)), m.weightBytes(f))
	}
}
