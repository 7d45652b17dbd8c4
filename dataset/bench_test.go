package dataset

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// BenchmarkShortRows has rows of a few tokens, so that the cost of each column counts most.
func BenchmarkShortRows(b *testing.B) {
	var groups []Rows
	for i := range 100 {
		for j, tree := range []func(string) Tree{simple, branched, folded, withArrays} {
			groups = append(groups, build(b, tree(fmt.Sprint(i, "-", j))))
		}
	}
	write := func(b *testing.B) string {
		dir := b.TempDir()
		w, err := Create(Config{Dir: dir, Metadata: metadata(), FS: fastFS{}})
		require.NoError(b, err)
		for _, g := range groups {
			require.NoError(b, w.Write(g))
		}
		require.NoError(b, w.Close())
		return dir
	}
	run, err := Read(write(b))
	require.NoError(b, err)
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			write(b)
		}
	})
	b.Run("encode", func(b *testing.B) {
		for b.Loop() {
			for _, g := range groups {
				_, err := Encode(g.Samples)
				require.NoError(b, err)
			}
		}
	})
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			for _, err := range run.Samples() {
				require.NoError(b, err)
			}
			for _, err := range run.Nodes() {
				require.NoError(b, err)
			}
		}
	})
	b.Run("verify", func(b *testing.B) {
		for b.Loop() {
			report, err := Verify(run.Dir)
			require.NoError(b, err)
			require.Empty(b, report.Problems)
		}
	})
}

// BenchmarkSeal measures what a trainer's checkpoint costs in a run that has had so many already.
func BenchmarkSeal(b *testing.B) {
	for _, age := range []int{100, 1000, 10_000} {
		b.Run(fmt.Sprint(age), func(b *testing.B) {
			w, err := Create(Config{Dir: b.TempDir(), Metadata: metadata(), ForgetTrees: true})
			require.NoError(b, err)
			rows := build(b, simple("a"))
			step := func() {
				require.NoError(b, w.Write(rows))
				require.NoError(b, w.Seal())
			}
			step()
			for pair := 1; pair < age; pair++ {
				for _, s := range w.manifest.Shards[:2] {
					t, _, _ := s.parse()
					first := filepath.Join(w.cfg.Dir, s.Name)
					s.Name = nameShard(t, pair)
					require.NoError(b, os.Link(first, filepath.Join(w.cfg.Dir, s.Name)))
					w.manifest.Shards = append(w.manifest.Shards, s)
				}
			}
			step()
			for b.Loop() {
				step()
			}
			require.NoError(b, w.Close())
		})
	}
}
