package checkpoint_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/internal/testkit/weightstest"
	"focus/policy/internal/checkpoint"
)

const model = "../../tinylm/model"

func TestBadCheckpointsAreRefused(t *testing.T) {
	edited := func(file string, edit func([]byte) []byte) string {
		return weightstest.Edit(t, weightstest.Changed(t, os.DirFS(model), 11, 0), file, edit)
	}
	replace := func(from, to string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.Replace(b, []byte(from), []byte(to), 1) }
	}
	sharded := edited("config.json", bytes.Clone)
	require.NoError(t, os.WriteFile(filepath.Join(sharded, "model.safetensors.index.json"), []byte(`{"weight_map": {"a": "model.safetensors", "b": "2.safetensors"}}`), 0o644))
	for _, tc := range []struct {
		want   string
		folder string
	}{
		{"no such folder", "nowhere"},
		{"config.json", t.TempDir()},
		{"2.safetensors: the file is missing", sharded},
		{"cut off", edited("model.safetensors", func(b []byte) []byte { return b[:len(b)-1] })},
		{"no safetensors file", edited("model.safetensors", func([]byte) []byte { return []byte("\xff\xff\xff\xff\xff\xff\xff\xff{}") })},
		{"its vocab_size is 1153", edited("config.json", replace("1152", "1153"))},
		{"lacks the tensor model.layers.3", edited("model.safetensors", replace("layers.3", "layers.9"))},
		{"has the shape [128 1152]", edited("model.safetensors", replace("1152,128", "128,1152"))},
		{"prefix of a wrapper", edited("model.safetensors", replace("model.norm", "_orig_mod."))},
	} {
		t.Run(tc.want, func(t *testing.T) {
			c, err := checkpoint.Open(tc.folder)
			if err == nil {
				err = c.Fits(model)
			}
			assert.ErrorContains(t, err, tc.want)
		})
	}
}
