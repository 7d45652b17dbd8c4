package dataset

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"focus/rollout"
)

// Names in the directory of a run.
const (
	ManifestName = "manifest.json"
	shardsDir    = "shards"
)

// Manifest lists the files of a run. Readers use it and never a directory
// listing.
type Manifest struct {
	Format int           `json:"format"`
	RunID  rollout.RunID `json:"run_id"`
	State  State         `json:"state"`
	// Finished says that the run was closed, complete or stopped early.
	Finished bool    `json:"finished"`
	Shards   []Shard `json:"shards"`
	// Deleted counts the shards that have left the run: [Config].MaxBytes had no room for them, or somebody has
	// deleted them from an endless run.
	Deleted int `json:"deleted_shards,omitempty"`
	// Counts is what the job counted in the groups of all shards, also deleted ones. Older
	// manifests do not have it.
	Counts json.RawMessage `json:"counts,omitempty"`
}

// Shard is one file. A samples shard and a nodes shard with the same number
// have the same groups, in the same order. A shard without rows does not exist.
type Shard struct {
	// Name is relative to the directory of the run, with slashes.
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
	Rows   int    `json:"rows"`
	// Kinds counts the rows of a samples shard by kind.
	Kinds map[Kind]int `json:"kinds,omitempty"`
}

var shardName = regexp.MustCompile(`^shards/(samples|nodes)-([0-9]{6})\.arrows$`)

func nameShard(t table, number int) string {
	return fmt.Sprintf("%s/%s-%06d.arrows", shardsDir, t, number)
}

// parse splits the name of a shard. It returns false if no writer uses such a
// name.
func (s Shard) parse() (table, int, bool) {
	m := shardName.FindStringSubmatch(s.Name)
	if m == nil {
		return "", 0, false
	}
	n, err := strconv.Atoi(m[2])
	return table(m[1]), n, err == nil
}

// readManifest reads the manifest of a run. It returns [ErrNoRun] if there is
// none.
func readManifest(dir string) (Manifest, error) {
	path := filepath.Join(dir, ManifestName)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Manifest{}, fmt.Errorf("read %s: %w: it has no %s", dir, ErrNoRun, ManifestName)
	}
	if err != nil {
		return Manifest{}, fmt.Errorf("read manifest: %w", err)
	}
	m, err := parseManifest(data)
	if err != nil {
		return Manifest{}, fmt.Errorf("read %s: %w", path, err)
	}
	return m, nil
}

func parseManifest(data []byte) (Manifest, error) {
	// The format comes first, because a newer one can have fields that are unknown here.
	var head struct{ Format int }
	if json.Unmarshal(data, &head) == nil && !readable(head.Format) {
		return Manifest{}, fmt.Errorf("it has format %d, and this focus reads %d to %d: use the focus that wrote it", head.Format, oldestFormat, FormatVersion)
	}
	var m Manifest
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&m); err != nil {
		return Manifest{}, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	switch {
	case m.State == "" && m.Finished: // older manifests have no state
		m.State = StateComplete
	case m.State == "":
		m.State = StateOpen
	}
	m.Finished = m.State != StateOpen
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return Manifest{}, fmt.Errorf("%w: there is text after the manifest", ErrDamaged)
	}
	if m.RunID == "" {
		return Manifest{}, fmt.Errorf("%w: run_id is empty", ErrDamaged)
	}
	if m.State != StateOpen && m.State != StateStoppedEarly && m.State != StateComplete {
		return Manifest{}, fmt.Errorf("%w: state is %q", ErrDamaged, m.State)
	}
	seen := map[string]bool{}
	last := -1
	for _, s := range m.Shards {
		_, number, ok := s.parse()
		if !ok || seen[s.Name] || number < last {
			return Manifest{}, fmt.Errorf("%w: shard %q is misnamed, out of order or listed twice", ErrDamaged, s.Name)
		}
		seen[s.Name], last = true, number
	}
	return m, nil
}

// writeManifest replaces the file of the manifest. A training can seal at each of its steps, so the entry of a shard is
// encoded only once.
func (w *Writer) writeManifest() error {
	const list, indent = "\n  \"shards\": [", "    "
	m := w.manifest
	m.Finished = m.State != StateOpen
	m.Shards = []Shard{}
	frame, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return fmt.Errorf("encode manifest: %w", err)
	}
	head, tail, _ := bytes.Cut(frame, []byte(list))
	parts := [][]byte{head, []byte(list)}
	for _, s := range w.manifest.Shards {
		entry, known := w.entries[s.Name]
		if !known {
			text, err := json.MarshalIndent(s, indent, "  ")
			if err != nil {
				return fmt.Errorf("encode manifest: %w", err)
			}
			entry = append([]byte(",\n"+indent), text...)
			w.entries[s.Name] = entry
		}
		parts = append(parts, entry)
	}
	if len(w.manifest.Shards) > 0 {
		parts[2] = parts[2][len(","):]
		parts = append(parts, []byte("\n  "))
	}
	return replaceFile(w.cfg.FS, filepath.Join(w.cfg.Dir, ManifestName), slices.Concat(append(parts, tail, []byte("\n"))...))
}

// next returns the number of the next shards.
func (m Manifest) next() int {
	if len(m.Shards) == 0 {
		return 0
	}
	_, number, _ := m.Shards[len(m.Shards)-1].parse()
	return number + 1
}
