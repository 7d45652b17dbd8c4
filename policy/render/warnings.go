package render

import (
	"fmt"
	"slices"

	"focus/policy/tokenizer"
	"focus/rollout"
)

// Warnings says what is probably wrong with a model's folder that can still be loaded.
func (c *Chat) Warnings() []string {
	out := c.faults()
	if t, ok := c.tokenizer.(*tokenizer.Tokenizer); ok {
		out = append(out, t.Warnings()...)
	}
	for _, id := range c.StopIDs() {
		if !c.IsAdded(id) && len(c.tokenizer.AppendBytes(nil, []rollout.TokenID{id})) == 0 {
			out = append(out, fmt.Sprintf("the stop token %d does not exist in the model's tokenizer: correct eos_token_id in generation_config.json", id))
		}
	}
	return out
}

// faults returns those of [Chat.Warnings] that make prompts or replies wrong. A job stops at them.
func (c *Chat) faults() (out []string) {
	if c.warning != "" {
		out = append(out, c.warning)
	}
	for _, id := range c.StopIDs() {
		if c.IsAdded(id) {
			continue
		}
		if text := c.tokenizer.AppendBytes(nil, []rollout.TokenID{id}); len(text) > 0 {
			out = append(out, fmt.Sprintf("the stop token %d is the ordinary text %q, so a reply ends wherever the model writes it: correct eos_token_id in generation_config.json", id, text))
		}
	}
	return out
}

// IsAdded reports whether an id is an added token, and not ordinary text. It is true for
// every id if the tokenizer does not list its added tokens.
func (c *Chat) IsAdded(id rollout.TokenID) bool {
	v, ok := c.tokenizer.(Vocabulary)
	return !ok || slices.ContainsFunc(v.Added(), func(a tokenizer.AddedToken) bool { return a.ID == id })
}
