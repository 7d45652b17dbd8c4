package dataset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/apache/arrow/go/v17/arrow/ipc"

	"focus/rollout"
)

// sealTrees writes the list of the trees of the pair that has just been closed.
func (w *Writer) sealTrees(p Pair) error {
	trees := slices.Sorted(maps.Keys(w.openTrees))
	clear(w.openTrees)
	if w.cfg.ForgetTrees {
		return nil
	}
	return writeList(w.cfg, treesDir, p, trees)
}

// committedTrees returns the trees that the run has, which decide which tasks are played again. Of most shards it checks
// only the size, because no new row depends on their content.
func committedTrees(cfg Config, m Manifest) (map[rollout.TreeID]bool, error) {
	for _, s := range m.Shards {
		if err := checkSize(cfg.Dir, s); err != nil {
			return nil, err
		}
	}
	trees := map[rollout.TreeID]bool{}
	for _, p := range m.Pairs() {
		names, err := treesOf(cfg, m, p)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			trees[rollout.TreeID(name)] = true
		}
	}
	return trees, nil
}

// treesOf returns the trees of a pair. It reads the nodes if an older release has written them, or if their list is damaged.
func treesOf(cfg Config, m Manifest, p Pair) ([]string, error) {
	if p.Nodes == nil {
		return nil, nil
	}
	if names, ok := readList(cfg.Dir, treesDir, p); ok {
		return names, nil
	}
	run := &Run{Dir: cfg.Dir, Manifest: m, mem: cfg.mem}
	found := map[string]bool{}
	_, err := scanShard(run, tableNodes, *p.Nodes, readNodes, func(_ int, n *Node) error {
		found[string(n.Tree)] = true
		return nil
	})
	return slices.Collect(maps.Keys(found)), err
}

func checkSize(dir string, s Shard) error {
	info, err := os.Stat(filepath.Join(dir, filepath.FromSlash(s.Name)))
	if err != nil {
		return fmt.Errorf("read %s: %w: %w", s.Name, ErrDamaged, err)
	}
	if info.Size() != s.Bytes {
		return fmt.Errorf("read %s: %w: %d bytes, the manifest says %d", s.Name, ErrDamaged, info.Size(), s.Bytes)
	}
	return nil
}

// checkSameJob refuses a shard that the writer of this config would not have written.
func (c Config) checkSameJob(s Shard, md Metadata, format int) error {
	if format != c.format() {
		return fmt.Errorf("%s has format %d, and this focus writes %d: use another directory", s.Name, format, c.format())
	}
	if md.Rules != c.Metadata.Rules && !c.ForgetTrees {
		return fmt.Errorf("%s was written under other rules; only an endless run can go on under new ones, so use another directory", s.Name)
	}
	if !md.sameRun(c.Metadata) {
		return fmt.Errorf("%s was written with another config, model or template; use those of the run, or another directory", s.Name)
	}
	return nil
}

// checkNewestShard refuses the run of another job. All shards of a run have the same job, so the newest one
// that is whole answers for all. Missing and damaged ones are left to [Verify], because no new row depends on them.
func checkNewestShard(cfg Config, m Manifest) error {
	run := &Run{Dir: cfg.Dir, Manifest: m, mem: cfg.mem}
	for _, s := range slices.Backward(run.shards(tableNodes)) {
		if cfg.beginsLikeNewShard(s) {
			return nil
		}
		var other error
		err := run.openShard(s, func(rd *ipc.Reader, _ *meter) error {
			md, err := readMetadata(rd.Schema(), tableNodes)
			if err == nil {
				other = cfg.checkSameJob(s, md, formatOf(rd.Schema()))
			}
			return err
		})
		if !errors.Is(err, ErrDamaged) || isOfDisk(err) {
			return errors.Join(err, other)
		}
	}
	return nil
}

// beginsLikeNewShard reports whether a shard of nodes has the very schema and metadata of a new one. It compares bytes,
// because Arrow may only decode a file whose hash has been checked, and that would read all of it.
func (c Config) beginsLikeNewShard(s Shard) bool {
	var empty bytes.Buffer
	if ipc.NewWriter(&empty, ipc.WithSchema(c.Metadata.schema(tableNodes, c.format()))).Close() != nil {
		return false
	}
	const endOfStream = 8
	want := empty.Bytes()[:empty.Len()-endOfStream]
	f, err := os.Open(filepath.Join(c.Dir, filepath.FromSlash(s.Name)))
	if err != nil {
		return false
	}
	got := make([]byte, len(want))
	_, err = io.ReadFull(f, got)
	return errors.Join(err, f.Close()) == nil && bytes.Equal(got, want)
}
