package cluster

import (
	"crypto/sha256"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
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
