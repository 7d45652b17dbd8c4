package tinylm

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
)

// These are the architecture names of Granite 3 and Granite 4. The dense models of Granite 4 use the name of its hybrid
// models.
const (
	granite3 = "GraniteForCausalLM"
	granite4 = "GraniteMoeHybridForCausalLM"
)

// multipliers are the scale factors by which the architecture of Granite differs from Llama.
type multipliers struct {
	Embedding float32 `json:"embedding_multiplier"`
	Residual  float32 `json:"residual_multiplier"`
	Attention float32 `json:"attention_multiplier"`
	Logits    float32 `json:"logits_scaling"` // the logits are divided by this value
}

// llamaMultipliers returns the scale factors of Llama, which all families but Granite use.
func llamaMultipliers(headDim int) multipliers {
	return multipliers{Embedding: 1, Residual: 1, Attention: float32(1 / math.Sqrt(float64(headDim))), Logits: 1}
}

// readMultipliers reads the scale factors from the config.json of a Granite model.
func readMultipliers(raw []byte) (multipliers, error) {
	m := multipliers{Embedding: 1, Residual: 1, Attention: 1, Logits: 1}
	if err := json.Unmarshal(raw, &m); err != nil {
		return m, err
	}
	if m.Attention <= 0 || m.Logits <= 0 {
		return m, fmt.Errorf("attention_multiplier %v and logits_scaling %v must be above 0", m.Attention, m.Logits)
	}
	return m, nil
}

// checkDense refuses a Granite 4 model that is not a plain transformer. The keys that it checks must be present,
// because their defaults in transformers describe a hybrid model.
func checkDense(h *hfConfig) error {
	var problems []error
	if h.Experts == nil || *h.Experts != 0 {
		problems = append(problems, errors.New("num_local_experts: only 0 is supported"))
	}
	if h.Positions != "rope" {
		problems = append(problems, fmt.Errorf("position_embedding_type: %q is not supported, only rope", h.Positions))
	}
	if len(h.LayerTypes) == 0 {
		problems = append(problems, errors.New("layer_types: must be given, since Mamba layers are not supported"))
	}
	return errors.Join(problems...)
}
