package dataset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/apache/arrow/go/v17/arrow/ipc"

	"focus/rollout"
)

// committedTrees returns the trees that the run has. They decide which tasks are played again, so the shards of nodes
// are read and checked. Of the other shards only the size is checked: no new row depends on their content.
func committedTrees(cfg Config, m Manifest) (map[rollout.TreeID]bool, error) {
	run := &Run{Dir: cfg.Dir, Manifest: m, mem: cfg.mem}
	for _, s := range run.shards(tableSamples) {
		if err := checkSize(cfg.Dir, s); err != nil {
			return nil, err
		}
	}
	var other error
	run.seen = func(s Shard, md Metadata, format int) {
		if err := cfg.checkSameJob(s, md, format); err != nil {
			other = err
		}
	}
	trees := map[rollout.TreeID]bool{}
	for n, err := range run.Nodes() {
		if err != nil {
			return nil, err
		}
		trees[n.Tree] = true
	}
	return trees, other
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
	if format != c.format {
		return fmt.Errorf("%s has format %d, and this focus writes %d: finish the run with the version that started it", s.Name, format, c.format)
	}
	if !md.equal(c.Metadata) {
		return fmt.Errorf("%s was written with another config, model or template; use those of the run, or another directory", s.Name)
	}
	return nil
}

// checkNewestShard refuses an endless run of another job. All shards of a run have the same metadata, so the newest one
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
	if ipc.NewWriter(&empty, ipc.WithSchema(c.Metadata.schema(tableNodes, c.format))).Close() != nil {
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
