package tinylm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io/fs"

	"focus/internal/client/weightfiles"
	"focus/internal/host/hostlimit"
	"focus/internal/text/pyjson"
)

// Check says why the engine cannot run a checkpoint on this machine: it does not support the model, or the weights do
// not fit into memory. It reads only the configuration, so the weights need not have been downloaded.
func Check(dir fs.FS) error {
	total, _ := hostlimit.Look("/").Memory()
	return check(dir, total)
}

func check(dir fs.FS, memory int64) error {
	c, err := readConfig(dir)
	if err != nil {
		return err
	}
	f, err := declaredForm(dir)
	if err != nil {
		return err
	}
	if weightfiles.IsAdapter(dir) {
		if _, err := readAdapterConfig(dir); err != nil {
			return err
		}
		f = 0 // merged weights are float32
	}
	// The last quarter of the memory is left for the KV cache of requests, and for the rest of the job.
	if weights := c.weightBytes(f); weights > memory/4*3 {
		return fmt.Errorf("its weights need %.1f GB, which is more than three quarters of the %.1f GB of memory here", float64(weights)/1e9, float64(memory)/1e9)
	}
	return nil
}

// declaredForm returns how the weights will be stored if config.json is right about their type.
func declaredForm(dir fs.FS) (form, error) {
	raw, err := pyjson.ReadFile(dir, "config.json")
	if err != nil {
		return 0, err
	}
	var h struct {
		Type    string `json:"dtype"`
		OldType string `json:"torch_dtype"`
	}
	if err := json.Unmarshal(raw, &h); err != nil {
		return 0, fmt.Errorf("config.json: %w", err)
	}
	// If config.json names no type, assume bfloat16, so that only a model that cannot fit with any type is refused.
	if cmp.Or(h.Type, h.OldType, "bfloat16") == "bfloat16" {
		return paired, nil
	}
	return 0, nil
}
