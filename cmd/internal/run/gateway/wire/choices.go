package wire

import "github.com/tidwall/gjson"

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
}

// choices reads n and the fields that ask for logprobs.
func (p *parser) choices(top fields) {
	n := p.count("n", top["n"])
	switch {
	case n > MaxChoices:
		p.refuse("n is %d, and the limit is %d: send several requests", n, MaxChoices)
	case n > 1 && (p.API == Messages || p.API == Responses):
		p.refuse("n is above 1, and this API has no place for a second reply: use Chat Completions")
	case n > 1:
		p.More = n - 1
	}

	name := "top_logprobs"
	p.Alternatives = p.count(name, top[name])
	p.Logprobs = p.flag("logprobs", top["logprobs"]) || p.Alternatives > 0 || includesLogprobs(top["include"])
	if p.Alternatives > MaxAlternatives {
		p.refuse("%s is %d, and the limit is %d", name, p.Alternatives, MaxAlternatives)
	}
	if p.Logprobs && p.API == Messages {
		p.refuse("this API has no place for logprobs: use Chat Completions")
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
