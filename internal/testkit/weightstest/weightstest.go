// Package weightstest makes checkpoints for tests of weight updates.
package weightstest

import (
	"encoding/binary"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// Changed copies a bfloat16 checkpoint into a new folder, and sets every nth weight to the value with these bits.
func Changed(t testing.TB, model fs.FS, nth int, bits uint16) string {
	folder := t.TempDir()
	require.NoError(t, os.CopyFS(folder, model))
	Edit(t, folder, "model.safetensors", func(file []byte) []byte {
		for i := 8 + int(binary.LittleEndian.Uint64(file)); i < len(file); i += 2 * nth {
			binary.LittleEndian.PutUint16(file[i:], bits)
		}
		return file
	})
	return folder
}

// Edit rewrites a file of a folder, and returns the folder.
func Edit(t testing.TB, folder, name string, edit func([]byte) []byte) string {
	path := filepath.Join(folder, name)
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, edit(file), 0o644))
	return folder
}
