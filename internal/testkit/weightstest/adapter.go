package weightstest

import (
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"
)

// Adapter returns the folder of a LoRA adapter of rank 1 for the Llama or Qwen3 in the folder base. It has no tokenizer.
func Adapter(t testing.TB, base string) string {
	raw, err := os.ReadFile(filepath.Join(base, "config.json"))
	require.NoError(t, err)
	columns, rows := int(gjson.GetBytes(raw, "intermediate_size").Int()), int(gjson.GetBytes(raw, "hidden_size").Int())
	header := fmt.Sprintf(`{"%[1]s.lora_A.weight":{"dtype":"F32","shape":[1,%d],"data_offsets":[0,%[4]d]},`+
		`"%[1]s.lora_B.weight":{"dtype":"F32","shape":[%[3]d,1],"data_offsets":[%[4]d,%d]}}`,
		"base_model.model.model.layers.0.mlp.down_proj", columns, rows, 4*columns, 4*(columns+rows))
	weights := append(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header...)
	for i := range columns + rows {
		weights = binary.LittleEndian.AppendUint32(weights, math.Float32bits(float32(i%7-3)/16))
	}
	config := fmt.Appendf(nil, `{"peft_type": "LORA", "r": 1, "lora_alpha": 1, "base_model_name_or_path": %q}`, base)
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "adapter_config.json"), config, 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "adapter_model.safetensors"), weights, 0o644))
	return dir
}
