package tinylm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
)

// ropeScaling lowers the low frequencies of RoPE, as Llama 3 does. The zero value changes no frequency.
type ropeScaling struct {
	Factor   float64 `json:"factor"`
	Low      float64 `json:"low_freq_factor"`
	High     float64 `json:"high_freq_factor"`
	Original float64 `json:"original_max_position_embeddings"`
}

// readRope reads the RoPE base and its scaling from config.json, under the old or the new keys of transformers.
func (c *Config) readRope(h *hfConfig) error {
	if h.Theta != nil {
		c.Theta = *h.Theta
	}
	if err := c.readRopeSection(h.RopeScaling); err != nil {
		return fmt.Errorf("rope_scaling: %w", err)
	}
	if err := c.readRopeSection(h.RopeParameters); err != nil {
		return fmt.Errorf("rope_parameters: %w", err)
	}
	// Refuse a scaling that is spread over several keys, because the releases of transformers combine them by different
	// rules.
	if c.scaling.Factor != 0 && (h.OriginalWindow != nil || isGiven(h.RopeScaling) && isGiven(h.RopeParameters)) {
		return errors.New("rope_scaling, rope_parameters and original_max_position_embeddings: give all of the scaling in one of the first two")
	}
	if c.Theta <= 0 {
		return fmt.Errorf("rope_theta: %v must be above 0", c.Theta)
	}
	return nil
}

func (c *Config) readRopeSection(raw json.RawMessage) error {
	if !isGiven(raw) {
		return nil
	}
	var p struct {
		ropeScaling
		Type    string   `json:"rope_type"`
		OldType string   `json:"type"`
		Theta   *float64 `json:"rope_theta"`
		Partial *float64 `json:"partial_rotary_factor"`
	}
	if err := json.Unmarshal(raw, &p); err != nil {
		return err
	}
	if p.Partial != nil && *p.Partial != 1 {
		return errors.New("partial_rotary_factor: only 1 is supported")
	}
	if p.Theta != nil {
		c.Theta = *p.Theta
	}
	kind := cmp.Or(p.Type, p.OldType, "default")
	switch {
	case kind == "default":
		return nil
	case kind != "llama3":
		return fmt.Errorf("type %q is not supported, only default and llama3", kind)
	case p.Factor < 1 || p.Low <= 0 || p.High <= p.Low || p.Original <= 0:
		return errors.New("llama3 needs factor ≥ 1, 0 < low_freq_factor < high_freq_factor, and original_max_position_embeddings")
	}
	c.scaling = p.ropeScaling
	return nil
}

// scaled returns a frequency of RoPE after the scaling of Llama 3.
func (s ropeScaling) scaled(frequency float32) float32 {
	f := float64(frequency)
	turns := s.Original * f / (2 * math.Pi) // the number of full rotations within the original context length
	switch {
	case s.Factor == 0 || turns > s.High:
		return frequency
	case turns < s.Low:
		return float32(f / s.Factor)
	}
	kept := (turns - s.Low) / (s.High - s.Low)
	return float32((1-kept)*f/s.Factor + float64(kept*f))
}

// ropeTable returns cos and sin for every position and frequency. Frequencies and angles are float32, as in
// transformers.
func (m *Model) ropeTable() []float32 {
	half := m.HeadDim / 2
	table := make([]float32, m.Window*half*2)
	for i := range half {
		frequency := m.scaling.scaled(m.frequency(i))
		for p := range m.Window {
			sin, cos := sincos(float64(float32(p) * frequency))
			table[(p*half+i)*2], table[(p*half+i)*2+1] = float32(cos), float32(sin)
		}
	}
	return table
}

// frequency returns the i-th frequency of RoPE, which is theta^(-2i/headDim).
func (m *Model) frequency(i int) float32 {
	if m.arithmetic != fused { // stored digests depend on this rounding
		return float32(exp(-float64(2*i) / float64(m.HeadDim) * ln(m.Theta)))
	}
	// Round at each step as transformers does. The position multiplies an error in the last bit, so it would matter in
	// long contexts.
	exponent := float32(2*i) / float32(m.HeadDim)
	return 1 / float32(exp(float64(exponent)*ln(m.Theta)))
}
