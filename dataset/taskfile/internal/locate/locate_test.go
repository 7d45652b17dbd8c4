package locate

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const testCard = `---
configs:
- config_name: main
  data_files:
  - {split: train, path: a/x-*}
  - {split: test, path: [a/y#1.csv]}
- {config_name: other, data_files: b/*.csv}
---
`

func TestFiles(t *testing.T) {
	const withCard = "README.md a/x-0.csv a/y#1.csv b/z.csv"
	for _, c := range []struct {
		name                                        string
		files, path, subset, split, want, err, note string
	}{
		{name: "download", files: "data/train-00000-of-00001.parquet data/test-00000-of-00001.parquet .cache/train.json", want: "data/train-00000-of-00001.parquet"},
		{name: "parts", files: "part-0.parquet part-1.parquet _SUCCESS", want: "part-0.parquet part-1.parquet"},
		{name: "gap", files: "0000.parquet 0002.parquet", want: "0000.parquet 0002.parquet", note: "may be missing"},
		{name: "split", files: "train.csv dev.csv", split: "validation", want: "dev.csv"},
		{name: "only split", files: "test.jsonl", want: "test.jsonl", note: "no other"},
		{name: "no train", files: "test.csv dev.csv", err: "the splits test, validation"},
		{name: "subsets", files: "a/train.csv b/train.csv", err: "the subsets a, b"},
		{name: "subset", files: "a/train/0.csv a/test/0.csv b/train/0.csv", subset: "a", want: "a/train/0.csv"},
		{name: "two formats", files: "x.csv x.jsonl", err: "may have the same rows"},
		{name: "missing shard", files: "train-00000-of-00002.parquet", err: "train-00001-of-00002.parquet is missing"},
		{name: "shards from 1", files: "x-1-of-2.csv x-2-of-2.csv", want: "x-1-of-2.csv x-2-of-2.csv"},
		{name: "pattern", files: "a/b/x.csv y.csv z.json", path: "/**/*.csv", want: "a/b/x.csv y.csv"},
		{name: "pattern lacks shard", files: "x-0-of-2.csv", path: "/*.csv", err: "x-1-of-2.csv is missing"},
		{name: "pattern of one shard", files: "x-0-of-2.csv", path: "/x-0-*", want: "x-0-of-2.csv"},
		{name: "split of a pattern", files: "x.csv", path: "/*.csv", split: "test", err: "no such parts"},
		{name: "card", files: withCard, subset: "main", split: "test", want: "a/y#1.csv"},
		{name: "card without splits", files: withCard, subset: "other", want: "b/z.csv"},
		{name: "card without default", files: withCard, err: "the subsets main, other"},
		{name: "wrong split", files: withCard, subset: "main", split: "dev", err: `no split "dev", only test, train`},
	} {
		check := func(t *testing.T, address, folder string) {
			notes := ""
			files, _, err := Query{Subset: c.subset, Split: c.split, Note: func(s string) { notes += s }}.Files(t.Context(), address+c.path)
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			require.Equal(t, c.want, strings.ReplaceAll(strings.Join(files, " "), folder+"/", ""))
			require.FileExists(t, files[0])
			require.Equal(t, c.note == "", notes == "", notes)
			require.Contains(t, notes, c.note)
		}
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			for file := range strings.FieldsSeq(c.files) {
				require.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(file)), 0o700))
				require.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(testCard), 0o600))
			}
			check(t, dir, dir)
			snapshot := serveHub(t, strings.Fields(c.files))
			check(t, "hf://datasets/org/set", snapshot)
			t.Setenv("HF_HUB_OFFLINE", "1")
			check(t, "hf://datasets/org/set@main", snapshot)
		})
	}
}

// serveHub starts a local hub with the data set org/set, and returns its folder in an empty cache.
func serveHub(t *testing.T, files []string) string {
	commit, mux := strings.Repeat("a", 40), http.NewServeMux()
	var siblings []map[string]string
	for _, file := range files {
		siblings = append(siblings, map[string]string{"rfilename": file})
		mux.HandleFunc("/datasets/org/set/resolve/"+commit+"/"+file, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256([]byte(testCard))))
			http.ServeContent(w, r, file, time.Time{}, strings.NewReader(testCard))
		})
	}
	mux.HandleFunc("/api/datasets/org/set/revision/main", func(w http.ResponseWriter, _ *http.Request) {
		assert.NoError(t, json.NewEncoder(w).Encode(map[string]any{"sha": commit, "siblings": siblings}))
	})
	server, cache := httptest.NewServer(mux), t.TempDir()
	t.Cleanup(server.Close)
	for name, value := range map[string]string{"HF_ENDPOINT": server.URL, "HF_HUB_CACHE": cache, "HF_HUB_OFFLINE": "0", "HF_HUB_DISABLE_IMPLICIT_TOKEN": "1"} {
		t.Setenv(name, value)
	}
	return filepath.Join(cache, "datasets--org--set", "snapshots", commit)
}
