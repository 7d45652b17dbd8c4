package weightstest

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

type tensor struct {
	DType   string `json:"dtype"`
	Shape   []int  `json:"shape"`
	Offsets [2]int `json:"data_offsets"`
}

// Deep copies a checkpoint into a new folder, with this many copies of its first layer in the place of its layers.
func Deep(t testing.TB, model fs.FS, layers int) string {
	folder := t.TempDir()
	require.NoError(t, os.CopyFS(folder, model))
	Edit(t, folder, "config.json", func(file []byte) []byte {
		var config map[string]any
		require.NoError(t, json.Unmarshal(file, &config))
		config["num_hidden_layers"] = layers
		delete(config, "layer_types")
		return marshal(t, config)
	})
	return Edit(t, folder, "model.safetensors", func(file []byte) []byte {
		start := 8 + int(binary.LittleEndian.Uint64(file))
		var old map[string]tensor
		require.NoError(t, json.Unmarshal(file[8:start], &old))
		delete(old, "__metadata__")
		tensors := map[string]tensor{}
		var values []byte
		for _, name := range slices.Sorted(maps.Keys(old)) {
			from := old[name]
			for _, copied := range namesOfCopies(name, layers) {
				at := len(values)
				values = append(values, file[start+from.Offsets[0]:start+from.Offsets[1]]...)
				tensors[copied] = tensor{from.DType, from.Shape, [2]int{at, len(values)}}
			}
		}
		header := marshal(t, tensors)
		return slices.Concat(binary.LittleEndian.AppendUint64(nil, uint64(len(header))), header, values)
	})
}

func namesOfCopies(name string, layers int) (names []string) {
	if !strings.HasPrefix(name, "model.layers.") {
		return []string{name}
	}
	if module, first := strings.CutPrefix(name, "model.layers.0."); first {
		for i := range layers {
			names = append(names, fmt.Sprintf("model.layers.%d.%s", i, module))
		}
	}
	return names
}

func marshal(t testing.TB, value any) []byte {
	text, err := json.Marshal(value)
	require.NoError(t, err)
	return text
}
