package checkpoint

import (
	"encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// mixture writes a model of one layer with two experts, whose block has a router and these tensors.
func mixture(t *testing.T, names string) string {
	header, folder := map[string]tensor{}, t.TempDir()
	for name := range strings.FieldsSeq("gate.weight " + names) {
		header["model.layers.0.mlp."+name] = tensor{DType: "F32", Shape: []int64{1}, Offsets: [2]int64{4 * int64(len(header)), 4*int64(len(header)) + 4}}
	}
	text, err := json.Marshal(header)
	require.NoError(t, err)
	file := append(append(binary.LittleEndian.AppendUint64(nil, uint64(len(text))), text...), make([]byte, 4*len(header))...)
	require.NoError(t, os.WriteFile(filepath.Join(folder, "model.safetensors"), file, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "config.json"), []byte(`{"model_type":"qwen3_moe","num_hidden_layers":1,"num_experts":2}`), 0o600))
	return folder
}

func TestNoServerKeepsItsOldExperts(t *testing.T) {
	const first = "experts.0.gate_proj.weight experts.0.up_proj.weight experts.0.down_proj.weight "
	numbered, joined := first+strings.ReplaceAll(first, "0", "1"), "experts.gate_up_proj experts.down_proj"
	for _, tc := range []struct {
		name          string
		served, saved string // without served, the job has only a tokenizer
		vllm, sglang  bool
	}{
		{"the same names", numbered, numbered, true, true},
		{"both joined", joined, joined, true, true},
		{"joined by the trainer", numbered, joined, true, false},
		{"split by the trainer", joined, numbered, true, false},
		{"no experts", numbered, "", false, false},
		{"one expert", numbered, first, false, false},
		{"one kind is missing", numbered, strings.ReplaceAll(numbered, "up_proj", "gate_proj"), false, false},
		{"half of the joined", numbered, "experts.down_proj", false, false},
		{"no shared expert", numbered + "shared_experts.up_proj.weight", numbered, false, false},
		{"numbered, nothing to see", "", numbered, true, true},
		{"joined, nothing to see", "", joined, true, false},
		{"no experts, nothing to see", "", "", false, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			served := t.TempDir()
			if tc.served != "" {
				served = mixture(t, tc.served)
			}
			c, err := Open(mixture(t, strings.Join(unique(tc.saved), " ")))
			require.NoError(t, err)
			err = c.Fits(served)
			assert.Equal(t, tc.vllm, err == nil, "%s: %v", tc.name, err)
			if err == nil {
				err = c.NamesLike("Qwen/Qwen3-30B-A3B", served)
			}
			assert.Equal(t, tc.sglang, err == nil, "%s: %v", tc.name, err)
		})
	}
}

func unique(names string) []string { return slices.Compact(slices.Sorted(strings.FieldsSeq(names))) }
