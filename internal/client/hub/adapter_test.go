package hub

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/client/weightfiles"
)

func adapterOf(base string) string { return fmt.Sprintf(`{"base_model_name_or_path": %q}`, base) }

func folderWith(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return dir
}

func TestTheBaseModelOfAnAdapterIsDownloaded(t *testing.T) {
	h := newHub(t)
	dir := folderWith(t, map[string]string{weightfiles.AdapterConfig: adapterOf("org/model"), weightfiles.AdapterWeights: "update"})
	_, err := Folders(dir)
	require.ErrorContains(t, err, "hf download")
	require.Empty(t, h.downloads())

	tokenizer, err := Tokenizer(t.Context(), dir, nil, nil)
	require.NoError(t, err)
	require.Equal(t, h.files["tokenizer.json"], read(t, tokenizer, "tokenizer.json"))
	refused := errors.New("refused")
	_, err = Checkpoint(t.Context(), dir, nil, nil, func(fs.FS) error { return refused })
	require.Equal(t, refused, err)
	require.NotContains(t, h.downloads(), weightfiles.Single)

	found, err := Checkpoint(t.Context(), dir, nil, nil, anyModel)
	require.NoError(t, err)
	require.Equal(t, dir, found)
	both, err := Folders(dir)
	require.NoError(t, err)
	require.Equal(t, h.files[weightfiles.Single], read(t, both.Base, weightfiles.Single))
	require.Equal(t, []string{both.Base}, LocalTokenizers(dir))
}

func TestAnAdapterIsDownloaded(t *testing.T) {
	h := newHub(t)
	base := folderWith(t, map[string]string{"config.json": "{}", "tokenizer.json": "{}", weightfiles.Single: "weights"})
	h.files = map[string]string{weightfiles.AdapterConfig: adapterOf(base), weightfiles.AdapterWeights: "update"}
	dir, err := Checkpoint(t.Context(), "org/model", nil, nil, anyModel)
	require.NoError(t, err)
	both, err := Folders(dir)
	require.NoError(t, err)
	require.Equal(t, base, both.Base)
	require.Equal(t, "update", read(t, both.Own, weightfiles.AdapterWeights))
}

func TestTheTokenizerOfAnAdapterComesFirst(t *testing.T) {
	base := folderWith(t, map[string]string{"config.json": "base", "generation_config.json": "base", "tokenizer.json": "base", "chat_template.jinja": "base"})
	dir := folderWith(t, map[string]string{weightfiles.AdapterConfig: adapterOf(base), "config.json": "own", "tokenizer.json": "own", "tokenizer_config.json": "own"})
	both, err := Folders(dir)
	require.NoError(t, err)
	for name, want := range map[string]string{"config.json": "base", "generation_config.json": "base", "tokenizer.json": "own", "tokenizer_config.json": "own", "chat_template.jinja": ""} {
		got, _ := fs.ReadFile(both, name)
		require.Equal(t, want, string(got), name)
	}
}
