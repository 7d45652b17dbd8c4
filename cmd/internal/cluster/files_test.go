package cluster

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	"focus/internal/testkit/weightstest"
	"focus/policy/tinylm"
)

func TestFilesAreCheckedAndStayInTheirFolder(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "files")
	get := func(path, content string) error {
		return fetch(dir, []file{{Path: path, Size: 4, SHA256: sha256.Sum256([]byte("good"))}}, func(filePart) ([]byte, error) { return []byte(content), nil })
	}
	assert.ErrorContains(t, get("a/b.py", "evil"), "SHA-256")
	assert.NoError(t, get("a/b.py", "good"))
	assert.NoError(t, get("a/b.py", "it is not asked for"))
	assert.Error(t, get("../out.py", "good"))
	assert.NoFileExists(t, filepath.Join(dir, "../out.py"))
}

func TestAFileOfSeveralPartsArrivesWhole(t *testing.T) {
	dir := t.TempDir()
	want := bytes.Repeat([]byte("seven b"), partBytes/3)
	f := file{Path: "large", Size: int64(len(want)), SHA256: sha256.Sum256(want)}
	assert.NoError(t, fetch(dir, []file{f}, func(p filePart) ([]byte, error) { return want[p.At:min(p.At+partBytes, f.Size)], nil }))
	got, err := os.ReadFile(filepath.Join(dir, f.Path))
	assert.NoError(t, err)
	assert.Equal(t, f.SHA256, sha256.Sum256(got))
}

func TestWorkersGetTheBaseModelOfAnAdapter(t *testing.T) {
	base := weightstest.Changed(t, tinylm.Bundled(), 11, 0)
	adapter := weightstest.Adapter(t, base)
	version := func(folder string) any {
		p, err := tinylm.NewPolicy(tinylm.PolicyConfig{Model: folder})
		require.NoError(t, err)
		require.NoError(t, p.Close())
		return p.Version()
	}
	want := version(adapter)
	store := fileStore(t.TempDir())
	files, err := store.putModel(job.Model{Folder: adapter, Weights: true})
	require.NoError(t, err)
	require.NoError(t, os.RemoveAll(base))
	dir := t.TempDir()
	require.NoError(t, fetch(dir, files, func(p filePart) ([]byte, error) {
		whole, err := os.ReadFile(store.path(p.SHA256))
		return whole[p.At:min(int(p.At)+partBytes, len(whole))], err
	}))
	assert.Equal(t, want, version(dir))
}

func TestWorkersGetACheckpointInSeveralFiles(t *testing.T) {
	const folder = "../../../policy/tinylm/testdata/llama3"
	store := fileStore(t.TempDir())
	files, err := store.putModel(job.Model{Folder: folder, Weights: true})
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, fetch(dir, files, func(p filePart) ([]byte, error) { return os.ReadFile(store.path(p.SHA256)) }))
	_, err = tinylm.Load(dir)
	assert.NoError(t, err)
}
