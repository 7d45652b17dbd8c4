package hub

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func anyModel(fs.FS) error { return nil }

func shardedHub(t *testing.T, second string) *fakeHub {
	h := newHub(t)
	delete(h.files, "model.safetensors")
	h.files["model.safetensors.index.json"] = `{"weight_map": {"a": "1.safetensors", "b": "1.safetensors", "c": "` + second + `"}}`
	for _, name := range []string{"1.safetensors", "2.safetensors", "consolidated.safetensors"} {
		h.files[name] = "weights of " + name
	}
	return h
}

func TestWeightsInSeveralFiles(t *testing.T) {
	h := shardedHub(t, "2.safetensors")
	dir, err := Checkpoint(t.Context(), "org/model", nil, nil, anyModel)
	require.NoError(t, err)
	for _, name := range []string{"model.safetensors.index.json", "1.safetensors", "2.safetensors"} {
		assert.Equal(t, h.files[name], read(t, dir, name))
	}
	assert.NoFileExists(t, filepath.Join(dir, "consolidated.safetensors"))

	t.Setenv("HF_HUB_OFFLINE", "1")
	_, err = Checkpoint(t.Context(), "org/model", nil, nil, anyModel)
	require.NoError(t, err)
	require.NoError(t, os.Remove(filepath.Join(dir, "2.safetensors")))
	_, err = Checkpoint(t.Context(), "org/model", nil, nil, anyModel)
	require.ErrorContains(t, err, "2.safetensors")
}

func TestABadIndexIsRefusedBeforeTheWeights(t *testing.T) {
	for second, want := range map[string]string{"3.safetensors": "does not have", "../2.safetensors": "not in this folder", `"`: "not valid JSON"} {
		h := shardedHub(t, second)
		_, err := Checkpoint(t.Context(), "org/model", nil, nil, anyModel)
		require.ErrorContains(t, err, want)
		assert.NotContains(t, h.downloads(), "1.safetensors")
	}
}

func TestARefusedModelIsNotDownloaded(t *testing.T) {
	h := newHub(t)
	tooLarge := errors.New("too large")
	_, err := Checkpoint(t.Context(), "org/model", nil, nil, func(folder fs.FS) error {
		_, err := fs.Stat(folder, "config.json")
		require.NoError(t, err)
		return tooLarge
	})
	require.ErrorIs(t, err, tooLarge)
	assert.Contains(t, h.downloads(), "tokenizer.json")
	assert.NotContains(t, h.downloads(), "model.safetensors")
}
