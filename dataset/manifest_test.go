package dataset

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

const goodManifest = `{"format": 1, "run_id": "r", "finished": true, "shards": [
	{"name": "shards/samples-000000.arrows", "bytes": 1, "sha256": "00", "rows": 1, "kinds": {"task": 1}},
	{"name": "shards/nodes-000000.arrows", "bytes": 1, "sha256": "00", "rows": 1}]}`

func TestParseManifest(t *testing.T) {
	m, err := parseManifest([]byte(goodManifest))
	require.NoError(t, err)
	require.Equal(t, 1, m.next())
	require.Equal(t, StateComplete, m.State, "older manifests have the key finished")
	for name, data := range map[string]string{
		"empty":           ``,
		"cut":             goodManifest[:40],
		"more":            goodManifest + `{}`,
		"unknown key":     `{"format": 1, "run_id": "r", "shard": []}`,
		"unknown state":   `{"format": 1, "run_id": "r", "state": "done", "shards": []}`,
		"no run":          `{"format": 1, "shards": []}`,
		"outside":         `{"format": 1, "run_id": "r", "shards": [{"name": "../samples-000000.arrows"}]}`,
		"absolute":        `{"format": 1, "run_id": "r", "shards": [{"name": "/shards/samples-000000.arrows"}]}`,
		"another name":    `{"format": 1, "run_id": "r", "shards": [{"name": "shards/x.arrows"}]}`,
		"listed twice":    `{"format": 1, "run_id": "r", "shards": [{"name": "shards/nodes-000000.arrows"}, {"name": "shards/nodes-000000.arrows"}]}`,
		"numbers go down": `{"format": 1, "run_id": "r", "shards": [{"name": "shards/nodes-000001.arrows"}, {"name": "shards/nodes-000000.arrows"}]}`,
	} {
		t.Run(name, func(t *testing.T) {
			_, err := parseManifest([]byte(data))
			require.ErrorIs(t, err, ErrDamaged)
		})
	}
}

func TestManifestOfAnotherFormat(t *testing.T) {
	_, err := parseManifest(fmt.Appendf(nil, `{"format": %d, "run_id": "r", "shards": []}`, FormatVersion+1))
	require.ErrorContains(t, err, fmt.Sprintf("it has format %d, and this focus reads 1 to %d: use the focus that wrote it", FormatVersion+1, FormatVersion))
	require.NotErrorIs(t, err, ErrDamaged, "the file is whole")
}

// A manifest that parses lists only file names of this package, each once.
func FuzzManifest(f *testing.F) {
	f.Add([]byte(goodManifest))
	f.Add([]byte(`{"format":1,"run_id":"r","shards":[{"name":"shards/../../x"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := parseManifest(data)
		if err != nil {
			return
		}
		seen := map[string]bool{}
		for _, s := range m.Shards {
			require.Regexp(t, shardName, s.Name)
			require.False(t, seen[s.Name])
			seen[s.Name] = true
		}
	})
}

func TestNewerManifestIsNotDamaged(t *testing.T) {
	_, err := parseManifest([]byte(`{"new": 1, "shards": {}, "format": 99}`))
	require.ErrorContains(t, err, "it has format 99")
	require.NotErrorIs(t, err, ErrDamaged)
}

func TestTheManifestIsWhatTheEncoderWouldWrite(t *testing.T) {
	cfg := config(t, t.TempDir())
	cfg.Counts = func() (json.RawMessage, error) { return json.RawMessage(`{"shards": []}`), nil }
	w, err := Create(cfg)
	require.NoError(t, err)
	for _, name := range []string{"a", "b", "c"} {
		got, err := os.ReadFile(filepath.Join(cfg.Dir, ManifestName))
		require.NoError(t, err)
		want, err := json.MarshalIndent(w.manifest, "", "  ")
		require.NoError(t, err)
		require.Equal(t, string(want)+"\n", string(got))
		require.NoError(t, w.Write(build(t, simple(name))))
		require.NoError(t, w.Seal())
	}
	require.NoError(t, w.Close())
}
