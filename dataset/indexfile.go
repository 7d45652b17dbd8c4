package dataset

import (
	"bytes"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/renameio/v2"

	"focus/rollout"
)

const (
	// indexFormat is part of the names in the cache. It changes with the fields of [Part].
	indexFormat = "17"
	// minCached is the size in bytes from which an index is kept: to read a smaller shard
	// takes no time.
	minCached = 4 << 20
	// cachedFor is how long an index is kept after its last use.
	cachedFor = 30 * 24 * time.Hour
)

// cacheFile returns the file of an index. It is empty if the index is not kept.
func (p Pair) cacheFile() string {
	dir, err := os.UserCacheDir()
	if err != nil || p.Bytes() < minCached {
		return ""
	}
	return filepath.Join(dir, "focus", "index", indexFormat+"-"+p.ID()+".gob")
}

// openCached returns a decoder for the values of a cached index: layouts, idList, batches and [Part]. It is nil if
// there is no valid one.
func (p Pair) openCached() *gob.Decoder {
	path := p.cacheFile()
	b, err := os.ReadFile(path)
	if err != nil || len(b) < 4 || crc32.Checksum(b[4:], castagnoli) != binary.LittleEndian.Uint32(b) {
		return nil
	}
	// This only says that the file is in use. If it fails, the index is built again some day.
	now := time.Now()
	_ = os.Chtimes(path, now, now)
	return gob.NewDecoder(bytes.NewReader(b[4:]))
}

func (r *Run) cached(p Pair) *Part {
	dec := p.openCached()
	part := &Part{}
	if dec == nil || part.at.decode(dec) != nil || dec.Decode(part) != nil {
		return nil
	}
	part.Pair = p
	part.share()
	part.markSuccesses()
	return part
}

// share saves memory: few of the texts of the rollouts differ.
func (p *Part) share() {
	same := map[string]string{}
	for i := range p.Rollouts {
		e := &p.Rollouts[i]
		for _, s := range []*string{&e.Tools, &e.Mistakes, &e.Versions, &e.Failure, &e.Errors, &e.Invalid, (*string)(&e.Stop)} {
			if have, ok := same[*s]; ok {
				*s = have
			} else {
				same[*s] = *s
			}
		}
	}
}

func (l *places) encode(enc *gob.Encoder) error {
	return errors.Join(enc.Encode(l.layouts), enc.Encode(l.IDs), enc.Encode(l.Batches))
}

func (l *places) decode(dec *gob.Decoder) error {
	return errors.Join(dec.Decode(&l.layouts), dec.Decode(&l.IDs), dec.Decode(&l.Batches))
}

// idList is written as one text, which is much faster to read than many.
type idList []rollout.RolloutID

func (l idList) GobEncode() ([]byte, error) {
	var b bytes.Buffer
	for _, id := range l {
		b.WriteString(string(id) + "\n")
	}
	return b.Bytes(), nil
}

func (l *idList) GobDecode(b []byte) error {
	*l = make(idList, 0, bytes.Count(b, []byte("\n")))
	for id := range strings.Lines(string(b)) {
		*l = append(*l, rollout.RolloutID(strings.TrimSuffix(id, "\n")))
	}
	return nil
}

// cachedLayout returns the layout of a shard, or nil if it is not in the cache.
func (p Pair) cachedLayout(t table) *layout {
	var at layouts
	dec := p.openCached()
	switch {
	case dec == nil || dec.Decode(&at) != nil:
		return nil
	case t == tableNodes:
		return &at.Nodes
	}
	return &at.Samples
}

// places returns where the rows of each rollout are, without the rest of the index if it is
// in the cache.
func (r *Run) places(p Pair) (places, error) {
	var out places
	if dec := p.openCached(); dec != nil && out.decode(dec) == nil {
		return out, nil
	}
	part, err := r.Index(p)
	if err != nil {
		return places{}, err
	}
	return part.at, nil
}

// keep writes an index to the cache. Errors do not matter, because the index can be built again.
func (p *Part) keep() {
	path := p.Pair.cacheFile()
	b := bytes.NewBuffer(make([]byte, 4))
	enc := gob.NewEncoder(b)
	if path == "" || p.at.encode(enc) != nil || enc.Encode(p) != nil {
		return
	}
	binary.LittleEndian.PutUint32(b.Bytes(), crc32.Checksum(b.Bytes()[4:], castagnoli))
	dir := filepath.Dir(path)
	if os.MkdirAll(dir, 0o700) != nil {
		return
	}
	_ = renameio.WriteFile(path, b.Bytes(), 0o600, renameio.WithTempDir(dir))
	dropUnused(dir)
}

// dropUnused deletes the indexes that nobody has used for a long time.
func dropUnused(dir string) {
	files, _ := os.ReadDir(dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil && time.Since(info.ModTime()) > cachedFor {
			_ = os.Remove(filepath.Join(dir, f.Name()))
		}
	}
}
