package sampler

import (
	"slices"

	"focus/rollout"
)

// A server with a draft model drafts almost each token. One that drafts from n-grams does so only where the text
// repeats itself, and samples all other tokens rightly. So an examination provokes such places, and tests them apart.

// ngram is the default of vLLM's prompt_lookup_max.
const ngram = 5

// leastRepeated is how many tokens at such places count as a test of them.
const leastRepeated = 64

// repeating returns prompts that have a reply, and then the first half of it again.
func repeating(replies []reply) []rollout.Tokens {
	var prompts []rollout.Tokens
	for _, r := range replies {
		ids := r.Tokens[:max(0, len(r.Tokens)-1)] // the last one may end the text
		prompts = append(prompts, r.prompt.Append(ids...).Append(ids[:len(ids)/2]...))
	}
	return prompts
}

// endsInRepeat reports whether the last ids of a text also stand earlier in it.
func endsInRepeat(text []rollout.TokenID) bool {
	for start := range len(text) - ngram {
		if slices.Equal(text[start:start+ngram], text[len(text)-ngram:]) {
			return true
		}
	}
	return false
}
