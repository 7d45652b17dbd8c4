package tinylm

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
)

// The architectures of Granite 3 and of Granite 4, whose dense models have the name of the hybrid ones.
const (
	granite3 = "GraniteForCausalLM"
	granite4 = "GraniteMoeHybridForCausalLM"
)

// multipliers are what Granite adds to Llama.
type multipliers struct {
	Embedding float32 `json:"embedding_multiplier"`
	Residual  float32 `json:"residual_multiplier"`
	Attention float32 `json:"attention_multiplier"`
	Logits    float32 `json:"logits_scaling"` // divides them
}

// llamaMultipliers returns those of the other families.
func llamaMultipliers(headDim int) multipliers {
	return multipliers{Embedding: 1, Residual: 1, Attention: float32(1 / math.Sqrt(float64(headDim))), Logits: 1}
}

// readMultipliers reads those of a config.json of Granite.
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

// checkDense refuses a Granite 4 that is no plain transformer. Each of these keys has another default in transformers.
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
