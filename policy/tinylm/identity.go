package tinylm

import (
	"crypto/sha256"
	"fmt"

	"focus/rollout"
)

// hashWith returns a SHA-256 of the model's settings that decide a reply, apart from the weights. stops are the stop
// ids of the tokenizer and its chat template. The context length is left out, because a job can set it, and compares it
// separately.
//
// Runs store the hash. So a new setting may only be added for the models that use it.
func (c *Config) hashWith(stops []rollout.TokenID) string {
	text := fmt.Appendln(nil,
		c.Arch, c.Hidden, c.Layers, c.Heads, c.KVHeads, c.HeadDim, c.FF, c.Vocab,
		c.NormEps, c.Theta, c.Tied, c.QKNorm, c.scaling, c.multipliers, c.EOS, stops,
	)
	return fmt.Sprintf("%x", sha256.Sum256(text))
}
