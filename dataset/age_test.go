package dataset

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/turn/picture"
	"focus/rollout"
)

// endless returns the config of a training's run with a pair of shards for each group.
func endless(t *testing.T, dir string) Config {
	cfg := config(t, dir)
	cfg.ShardBytes = 1
	cfg.ForgetTrees = true
	return cfg
}

// noisePicture returns a picture of about 40 KB.
func noisePicture(t *testing.T, seed int) rollout.Picture {
	pixels := image.NewGray(image.Rect(0, 0, 200, 200))
	_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(pixels.Pix)
	var file bytes.Buffer
	require.NoError(t, png.Encode(&file, pixels))
	p, err := picture.New(file.Bytes())
	require.NoError(t, err)
	return p
}

func folderBytes(t *testing.T, dir string) (n int64) {
	require.NoError(t, filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		n += info.Size()
		return err
	}))
	return n
}

func flipByte(t *testing.T, path string) {
	data, err := os.ReadFile(path)
	require.NoError(t, err)
	data[len(data)/2] ^= 1
	require.NoError(t, os.WriteFile(path, data, 0o600))
}

func TestTheLimitCoversImagesAndLargeValues(t *testing.T) {
	const limit = 700_000
	// Each group has an image and a value of its own, and images that it shares with a neighbour and with all groups.
	group := func(i int) Rows {
		g := showing(fmt.Sprint(i), noisePicture(t, 255), noisePicture(t, i), noisePicture(t, 100+i/2))
		g.Task.Truth = json.RawMessage(fmt.Sprintf(`"%d %s"`, i, strings.Repeat("x", 30_000)))
		return build(t, g)
	}
	lists := func(dir string) []string {
		paths, err := filepath.Glob(filepath.Join(dir, usesDir, "*"))
		require.NoError(t, err)
		return paths
	}
	for name, c := range map[string]struct {
		firstLimit int64
		between    func(dir string)
	}{
		"with lists":         {limit, func(dir string) { require.NotEmpty(t, lists(dir)) }},
		"the limit is added": {0, func(dir string) { require.Empty(t, lists(dir)) }},
		"with wrong lists": {limit, func(dir string) {
			for _, path := range lists(dir) {
				require.NoError(t, os.WriteFile(path, []byte(`{"names": [], "check": "0"}`), 0o600))
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := endless(t, t.TempDir())
			cfg.LargeColumns = largeOnce
			cfg.MaxBytes = c.firstLimit
			open := Create
			for life := range 3 {
				w, err := open(cfg)
				require.NoError(t, err)
				for i := range []int{10, 0, 2}[life] {
					require.NoError(t, w.Write(group(10*life+i)))
				}
				require.NoError(t, w.Close())
				report := proved(t, cfg.Dir)
				if life == 0 {
					c.between(cfg.Dir)
				} else {
					size := folderBytes(t, cfg.Dir)
					require.LessOrEqual(t, size, int64(limit))
					require.Greater(t, size, int64(limit*3/4), "no more is deleted than is needed")
					require.Positive(t, report.Deleted)
				}
				open = Resume
				cfg.MaxBytes = limit
			}
		})
	}
}

func TestTheLimitLeavesTheImagesOfRolloutsInFlight(t *testing.T) {
	var said strings.Builder
	cfg := endless(t, t.TempDir())
	cfg.MaxBytes = 1
	cfg.Notice = &said
	cfg.Pictures = picture.NewStore(cfg.Dir)
	w, err := Create(cfg)
	require.NoError(t, err)
	inFlight := noisePicture(t, 1)
	require.NoError(t, cfg.Pictures.Offload(inFlight))
	for _, name := range []string{"a", "b", "c"} {
		require.NoError(t, w.Write(build(t, simple(name))))
	}
	require.NoError(t, w.Write(build(t, showing("slow", inFlight, inFlight, inFlight))))
	require.Equal(t, 1, must(t, w.VerifyNewest).Pictures)
	require.NoError(t, w.Write(build(t, simple("d"))))
	require.NoError(t, w.Write(build(t, simple("e"))))
	require.NoError(t, w.Close())
	require.Empty(t, must(t, func() ([]string, error) { return list(filepath.Join(cfg.Dir, picture.Folder)) }))
	require.Contains(t, said.String(), "is above output.max_mib")
}

func must[T any](t *testing.T, f func() (T, error)) T {
	t.Helper()
	v, err := f()
	require.NoError(t, err)
	return v
}

func TestAnEndlessRunResumesWithoutReadingRows(t *testing.T) {
	cfg := endless(t, t.TempDir())
	write(t, cfg, simple("a"), simple("b"))
	m := must(t, func() (Manifest, error) { return readManifest(cfg.Dir) })
	require.True(t, cfg.withDefaults().beginsLikeNewShard(*m.Pairs()[1].Nodes), "or each resume would read the whole shard")

	other := cfg
	other.Metadata.Config = []byte(`{"seed":2}`)
	_, err := Resume(other)
	require.ErrorContains(t, err, "nodes-000001.arrows was written with another config")
	flipByte(t, filepath.Join(cfg.Dir, nameShard(tableNodes, 1)))
	_, err = Resume(other)
	require.ErrorContains(t, err, "nodes-000000.arrows was written with another config")

	flipByte(t, filepath.Join(cfg.Dir, nameShard(tableSamples, 0)))
	w, err := Resume(cfg)
	require.NoError(t, err)
	require.NoError(t, w.Write(build(t, simple("c"))))
	require.NoError(t, w.Close())
	newest := must(t, w.VerifyNewest)
	require.True(t, newest.OK() && newest.Groups == 1, "%+v", newest)
	require.Len(t, must(t, w.Verify).Problems, 2)
	flipByte(t, filepath.Join(cfg.Dir, nameShard(tableSamples, 2)))
	require.False(t, must(t, w.VerifyNewest).OK())
}

// The trees say which tasks a resumed run leaves out, so a wrong list could cost a task or repeat one.
func TestAResumeReadsNodesOnlyInPlaceOfABadList(t *testing.T) {
	want := map[rollout.TreeID]bool{simple("a").ID: true, simple("b").ID: true}
	read := func(path string) []byte { return must(t, func() ([]byte, error) { return os.ReadFile(path) }) }
	for name, spoil := range map[string]func(first, second string) error{
		"whole":         nil,
		"missing":       func(first, _ string) error { return os.Remove(first) },
		"of other rows": func(first, second string) error { return os.WriteFile(first, read(second), 0o600) },
		"with another tree": func(first, _ string) error {
			return os.WriteFile(first, bytes.Replace(read(first), []byte(simple("a").ID), []byte("x"), 1), 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := config(t, t.TempDir())
			cfg.ShardBytes = 1
			write(t, cfg, simple("a"), simple("b"))
			if spoil != nil {
				require.NoError(t, spoil(notesFile(cfg.Dir, treesDir, 0), notesFile(cfg.Dir, treesDir, 1)))
			}
			flipByte(t, filepath.Join(cfg.Dir, nameShard(tableSamples, 0)))
			w, err := Resume(cfg)
			require.NoError(t, err)
			require.Equal(t, want, w.Trees())
			require.NoError(t, w.Close())
			require.Contains(t, must(t, w.Verify).Problems[0].Detail, "SHA-256")

			flipByte(t, filepath.Join(cfg.Dir, nameShard(tableNodes, 0)))
			w, err = Resume(cfg)
			if spoil != nil {
				require.ErrorIs(t, err, ErrDamaged)
				return
			}
			require.NoError(t, err)
			require.Equal(t, want, w.Trees())
			require.NoError(t, w.Close())
		})
	}
}

func TestAnEndlessRunGoesOnWithoutDeletedShards(t *testing.T) {
	for name, c := range map[string]struct {
		deleted []string
		want    string
	}{
		"the oldest samples":  {[]string{"samples-000000"}, "bcd"},
		"nodes in the middle": {[]string{"nodes-000001"}, "acd"},
		"the newest pair":     {[]string{"samples-000002", "nodes-000002"}, "abd"},
		"all":                 {[]string{"samples-000000", "nodes-000000", "samples-000001", "nodes-000001", "samples-000002", "nodes-000002"}, "d"},
	} {
		for _, limit := range []int64{0, 1 << 30} {
			t.Run(fmt.Sprint(name, ", limit ", limit), func(t *testing.T) {
				var said strings.Builder
				cfg := endless(t, t.TempDir())
				cfg.MaxBytes = limit
				cfg.Notice = &said
				write(t, cfg, simple("a"), simple("b"), simple("c"))
				for _, name := range c.deleted {
					remove(t, cfg.Dir, "shards/"+name+".arrows")
				}
				before := must(t, func() (Report, error) { return Verify(cfg.Dir) })
				require.Contains(t, before.Problems[0].Detail, afterDeleting)

				w, err := Resume(cfg)
				require.NoError(t, err)
				require.NoError(t, w.Write(build(t, simple("d"))))
				require.NoError(t, w.Close())
				require.Contains(t, said.String(), c.deleted[0])
				require.Equal(t, 8-2*len(c.want), proved(t, cfg.Dir).Deleted)
				require.FileExists(t, filepath.Join(cfg.Dir, nameShard(tableSamples, 3)), "no number is used twice")
				var want, got []rollout.TreeID
				for _, name := range c.want {
					want = append(want, simple(string(name)).ID)
				}
				for g, err := range must(t, func() (*Run, error) { return Read(cfg.Dir) }).Groups(0) {
					require.NoError(t, err)
					got = append(got, g.Tree)
				}
				require.Equal(t, want, got)
			})
		}
	}
}

func TestARunWithoutALimitLeavesTheRestOfADeletedPair(t *testing.T) {
	cfg := endless(t, t.TempDir())
	write(t, cfg, simple("a"), simple("b"))
	remove(t, cfg.Dir, nameShard(tableNodes, 0))
	for range 2 {
		w, err := Resume(cfg)
		require.NoError(t, err)
		require.NoError(t, w.Close())
	}
	require.FileExists(t, filepath.Join(cfg.Dir, nameShard(tableSamples, 0)))
}

func TestAnEndlessRunGoesOnWithoutItsFolderOfShards(t *testing.T) {
	cfg := endless(t, t.TempDir())
	write(t, cfg, simple("a"), simple("b"))
	require.NoError(t, os.RemoveAll(filepath.Join(cfg.Dir, shardsDir)))
	w, err := Resume(cfg)
	require.NoError(t, err)
	require.NoError(t, w.Write(build(t, simple("c"))))
	require.NoError(t, w.Close())
	require.Equal(t, 1, proved(t, cfg.Dir).Groups)
}

// A reader begins with the oldest shard, which is also the next one that the limit deletes.
func TestFilesThatLeaveWithTheirShardAreNoDamage(t *testing.T) {
	group := func(i int) Rows {
		image := noisePicture(t, i)
		g := showing(fmt.Sprint(i), image, image, image)
		g.Task.Truth = json.RawMessage(fmt.Sprintf(`"%d %s"`, i, strings.Repeat("x", 30_000)))
		return build(t, g)
	}
	// begin returns a reader of a run with one group. The run moves on when the reader has opened its second shard.
	begin := func(t *testing.T) *Run {
		cfg := endless(t, t.TempDir())
		cfg.LargeColumns = largeOnce
		cfg.MaxBytes = 1
		w, err := Create(cfg)
		require.NoError(t, err)
		require.NoError(t, w.Write(group(0)))
		run, err := Read(cfg.Dir)
		require.NoError(t, err)
		opened := 0
		run.seen = func(Shard, Metadata, int) {
			opened++
			if opened == 2 {
				require.NoError(t, w.Write(group(1)))
				require.NoError(t, w.Close())
			}
		}
		return run
	}
	t.Run("index", func(t *testing.T) {
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		run := begin(t)
		_, err := run.Index(run.Manifest.Pairs()[0])
		require.ErrorIs(t, err, ErrDeleted)
		require.NotErrorIs(t, err, ErrDamaged)
	})
	t.Run("verify", func(t *testing.T) {
		run := begin(t)
		v := newVerifier(run, recentIDs)
		defer v.close()
		v.pair(run.Manifest.Shards)
		report, err := v.done()
		require.NoError(t, err)
		require.Empty(t, report.Problems)
		require.Empty(t, report.Digest)
	})
}

// vanishing is a disk on which another process removes each file first.
type vanishing struct{ osFS }

func (vanishing) Remove(path string) error {
	_ = os.Remove(path) // the second call reports what matters
	return os.Remove(path)
}

// A process whose run is taken over can still finish a picture.
func TestAResumeMindsNoUnfinishedPictureThatIsGone(t *testing.T) {
	cfg := endless(t, t.TempDir())
	write(t, cfg, withPictures(t, "a"))
	require.NoError(t, os.WriteFile(filepath.Join(cfg.Dir, picture.Folder, "tmp-1"), nil, 0o600))
	cfg.FS = vanishing{}
	w, err := Resume(cfg)
	require.NoError(t, err)
	require.NoError(t, w.Close())
}
