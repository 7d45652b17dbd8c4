package tinylm

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/client/weightfiles"
	"focus/internal/text/pyjson"
)

// adapterConfig has the keys of peft's LoraConfig that decide what an adapter's tensors mean.
type adapterConfig struct {
	Rank   int      `json:"r"`
	Alpha  float64  `json:"lora_alpha"`
	RSLoRA bool     `json:"use_rslora"`
	DoRA   bool     `json:"use_dora"`
	Ranks  patterns `json:"rank_pattern"`
	Alphas patterns `json:"alpha_pattern"`
}

// allowedKeys may have any value. The engine reads the first line of them, the tensors show what the second has
// chosen, and the rest has no effect on the merged weights of a model without biases. Any other key must be unset,
// because each variant of LoRA that peft adds comes with a new key.
const allowedKeys = `r lora_alpha use_rslora use_dora rank_pattern alpha_pattern base_model_name_or_path revision
	target_modules exclude_modules modules_to_save ensure_weight_tying modules_to_tie target_modules_to_tie layers_to_transform layers_pattern
	task_type peft_version auto_mapping inference_mode lora_dropout bias fan_in_fan_out megatron_core qalora_group_size eva_config runtime_config`

// plainInits are the values of init_lora_weights that leave the base model as it is. PiSSA, OLoRA and LoftQ change it.
const plainInits = "true false gaussian eva orthogonal"

// readAdapterConfig reads adapter_config.json, and reports every setting that this package does not support.
func readAdapterConfig(dir fs.FS) (adapterConfig, error) {
	raw, err := pyjson.ReadFile(dir, weightfiles.AdapterConfig)
	if err != nil {
		return adapterConfig{}, err
	}
	c, err := parseAdapterConfig(raw)
	if err != nil {
		return adapterConfig{}, fmt.Errorf("%s: %w", weightfiles.AdapterConfig, err)
	}
	return c, nil
}

func parseAdapterConfig(raw []byte) (adapterConfig, error) {
	c := adapterConfig{Rank: 8, Alpha: 8} // peft's defaults
	if err := json.Unmarshal(raw, &c); err != nil {
		return c, err
	}
	all := gjson.ParseBytes(raw)
	if kind := all.Get("peft_type").String(); kind != "LORA" {
		return c, fmt.Errorf("peft_type: %q is not supported, only LORA", kind)
	}
	var problems []error
	for key, value := range all.ForEach {
		if !isSupported(key.Str, value) {
			problems = append(problems, fmt.Errorf("%s: %s is not supported", key.Str, value.Get("@ugly").Raw))
		}
	}
	return c, errors.Join(problems...)
}

func isSupported(key string, value gjson.Result) bool {
	switch key {
	case "peft_type":
		return true
	case "r", "lora_alpha":
		return value.Type == gjson.Number // null would count as the default
	case "init_lora_weights":
		return slices.Contains(strings.Fields(plainInits), strings.ToLower(value.String()))
	}
	isUnset := slices.Contains([]string{"null", "false", "[]", "{}"}, value.Get("@ugly").Raw)
	return isUnset || slices.Contains(strings.Fields(allowedKeys), key)
}

// rankAndScale returns the rank of a module, and the factor of its product B·A.
func (c adapterConfig) rankAndScale(module string) (int, float32) {
	rank := c.Ranks.of(module, float64(c.Rank))
	alpha := c.Alphas.of(module, c.Alpha)
	if c.RSLoRA {
		return int(rank), float32(alpha / math.Sqrt(rank))
	}
	return int(rank), float32(alpha / rank)
}

// patterns give some modules a number of their own. They keep the order of the file, because the first match counts.
type patterns []pattern

type pattern struct {
	modules *regexp.Regexp
	value   float64
}

func (p *patterns) UnmarshalJSON(raw []byte) error {
	all := gjson.ParseBytes(raw)
	if all.Type == gjson.Null {
		return nil
	}
	for key, value := range all.ForEach {
		if !all.IsObject() || value.Type != gjson.Number || math.IsInf(value.Num, 0) {
			return fmt.Errorf("rank_pattern and alpha_pattern need a finite number for each pattern, and %q has %s", key.Str, value.Raw)
		}
		modules, err := regexp.Compile(`^(.*\.)?(` + key.Str + `)$`) // as get_pattern_key in peft's utils/other.py
		if err != nil {
			return fmt.Errorf("the pattern %q is not supported: %w", key.Str, err)
		}
		*p = append(*p, pattern{modules, value.Num})
	}
	return nil
}

func (p patterns) of(module string, usual float64) float64 {
	for _, one := range p {
		if one.modules.MatchString(module) {
			return one.value
		}
	}
	return usual
}
