package tinylm

import (
	"io/fs"
	"reflect"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/rollout"
)

func TestTheHashOfAConfigChangesWithTheLogits(t *testing.T) {
	open := func(dir fs.FS) (string, [][]float32) {
		m, err := loadFS(dir)
		require.NoError(t, err)
		return m.hashWith(nil), m.logits([]int32{1, 2, 3, 4})
	}
	hash, logits := open(inMemory(t, "llama", nil))
	for _, change := range []map[string]any{
		{"rope_parameters": nil, "rope_theta": 77},
		{"rms_norm_eps": 0.25},
		{"tie_word_embeddings": true},
		{"transformers_version": "99", "use_cache": false},
		{"max_position_embeddings": 16},
	} {
		otherHash, otherLogits := open(inMemory(t, "llama", change))
		assert.Equal(t, reflect.DeepEqual(logits, otherLogits), hash == otherHash, change)
	}
}

// Stored runs have this hash. The value is that of sha256sum for the line
// "A 1 2 3 4 5 6 7 0.5 8 true false {9 10 11 12} {13 14 15 16} [17] [18]".
func TestTheHashOfAConfigStaysTheSame(t *testing.T) {
	// The fields have no names, so that the author of a new one must decide whether it belongs in the hash.
	c := Config{"A", 1, 2, 3, 4, 5, 6, 7, 99, 0.5, 8, true, false, []int32{17}, "a", ropeScaling{9, 10, 11, 12}, multipliers{13, 14, 15, 16}}
	assert.Equal(t, "b97f7a05a1be7eacfcaec26ed5722c9ca7cc72eec5e2ccaaf2059c315e417010", c.hashWith([]rollout.TokenID{18}))
}
