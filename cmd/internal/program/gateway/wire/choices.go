package wire

import (
	"crypto/sha256"

	"github.com/tidwall/gjson"
)

// Limits of OpenAI's API.
const (
	// MaxChoices is the most replies to one request.
	MaxChoices = 128
	// MaxAlternatives is the most alternatives for one token.
	MaxAlternatives = 20
)

// Choices says how many replies a request asks for, and what comes with each.
type Choices struct {
	// More is the number of replies to each prompt beside the first one: n - 1.
	More int
	// Logprobs asks for the tokens of each reply, with so many Alternatives for each token.
	Logprobs     bool
	Alternatives int
	// Echo puts the prompt before each reply of Completions.
	Echo bool
	// NoBOS and KeepSpecial are vLLM's fields for Completions: add_special_tokens: false and skip_special_tokens: false.
	NoBOS, KeepSpecial bool
	// KeepStop is vLLM's include_stop_str_in_output.
	KeepStop bool
	// promptsSum is the hash of a Completions request's prompts. With it, the Choices of two requests differ if their
	// prompts do.
	promptsSum [sha256.Size]byte
}

// Replies returns the number of replies that a request asks for.
func (r *Request) Replies() int { return max(1, len(r.Prompts)) * (1 + r.More) }

// choices reads n and the fields that ask for logprobs.
func (p *parser) choices(top fields) {
	n := p.count("n", top["n"])
	switch {
	case n > MaxChoices:
		p.refuseField("n", "is %d, and the limit is %d: send several requests", n, MaxChoices)
	case n > 1 && (p.API == Messages || p.API == Responses):
		p.refuseField("n", "is above 1, and this API has no place for a second reply: use Chat Completions")
	case n > 1:
		p.More = n - 1
	}

	name := "top_logprobs"
	asked := top["logprobs"]
	if p.API == Completions && asked.Type == gjson.Number {
		// In Completions, logprobs is the number of alternatives, and 0 asks for the sampled tokens alone.
		name = "logprobs"
		p.Logprobs = true
	} else {
		p.Logprobs = p.flag("logprobs", asked) || includesLogprobs(top["include"])
	}
	p.Alternatives = p.count(name, top[name])
	p.Logprobs = p.Logprobs || p.Alternatives > 0
	if top[name].Num < 0 {
		p.refuseField(name, "is below 0: ask for at most %d alternatives", MaxAlternatives)
	}
	if p.Alternatives > MaxAlternatives {
		p.refuseField(name, "is %d, and the limit is %d", p.Alternatives, MaxAlternatives)
	}
	if p.Logprobs && p.API == Messages {
		p.refuseField("logprobs", "has no place in this API: use Chat Completions")
	}
}

// includesLogprobs reports whether the field include of Responses asks for logprobs.
func includesLogprobs(include gjson.Result) bool {
	for _, what := range include.Array() {
		if what.Str == "message.output_text.logprobs" {
			return true
		}
	}
	return false
}
