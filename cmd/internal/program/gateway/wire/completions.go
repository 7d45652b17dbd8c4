package wire

import (
	"cmp"
	"crypto/sha256"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// This file follows completion_create_params.py, completion.py and completion_choice.py in openai/types of
// openai 3.69.1, and vllm/entrypoints/openai/completion of vLLM 0.32.0.

// defaultCompletionTokens is the API's limit for a reply whose request has no max_tokens.
const defaultCompletionTokens = 16

// Prompt is a prompt of Completions. It has either a text or ids.
type Prompt struct {
	Text string
	IDs  []rollout.TokenID
}

// completions reads a request of Completions.
func (p *parser) completions(top fields) {
	p.includeUsage = top["stream_options"].Get("include_usage").Bool()
	p.Echo = p.flag("echo", top["echo"])
	p.KeepSpecial = top["skip_special_tokens"].Type == gjson.False
	p.NoBOS = top["add_special_tokens"].Type == gjson.False
	if limit := top["max_tokens"]; limit.Type == gjson.Null {
		p.MaxTokens = cmp.Or(p.MaxTokens, defaultCompletionTokens)
	} else if limit.Num == 0 {
		p.refuseField("max_tokens", "is 0, and focus does not score a prompt without a reply: ask for one token")
	}
	// With best_of equal to n, every sampled reply is returned.
	if p.count("best_of", top["best_of"]) > 1+p.More {
		p.refuseField("best_of", "is above n: ask for that many replies with n and logprobs, and choose among them")
	}

	prompts := []gjson.Result{top["prompt"]}
	if list := top["prompt"].Array(); len(list) > 0 && list[0].Type != gjson.Number {
		prompts = list
	}
	if replies := len(prompts) * (1 + p.More); replies > MaxChoices {
		p.refuseField("prompt", "and n ask for %d replies, and the limit is %d: send several requests", replies, MaxChoices)
		return
	}
	p.promptsSum = sha256.Sum256([]byte(top["prompt"].Raw))
	for _, prompt := range prompts {
		p.Prompts = append(p.Prompts, p.plainPrompt(prompt))
	}
}

// plainPrompt reads one prompt of Completions.
func (p *parser) plainPrompt(v gjson.Result) (prompt Prompt) {
	if !v.IsArray() {
		prompt.Text = p.text("prompt", v)
	} else {
		for _, id := range v.Array() {
			if id.Type != gjson.Number || id.Num < 0 {
				p.refuseField("prompt", "must be a text, a list of token ids, or a list of either")
			}
			prompt.IDs = append(prompt.IDs, rollout.TokenID(p.count("each id of prompt", id)))
		}
	}
	if prompt.Text == "" && prompt.IDs == nil {
		p.refuseField("prompt", "is empty")
	}
	return prompt
}

// completionsFormat writes the replies of Completions. It writes errors and token counts as Chat Completions does.
type completionsFormat struct{ chatFormat }

func (completionsFormat) envelope(a *Answer, choices ...object) object {
	return object{"id", "cmpl-" + a.id, "object", "text_completion", "created", a.created, "model", a.req.Model, "choices", choices}
}

func (f completionsFormat) choices(a *Answer) (choices []object) {
	for i, r := range a.replies() {
		var logprobs any
		if a.req.Logprobs {
			logprobs = completionLogprobs(r.Tokens)
		}
		choices = append(choices, object{"index", i, "text", r.Echo + r.Text, "logprobs", logprobs, "finish_reason", f.finishReason(a, r)})
	}
	return choices
}

func (f completionsFormat) body(a *Answer) object {
	return append(f.envelope(a, f.choices(a)...), "usage", f.usage(a))
}

func (completionsFormat) open(*Answer) {}

// ping appends a chunk without text as a keep-alive. The chunk has a choice, because scripts read choices[0] of each
// chunk.
func (f completionsFormat) ping(a *Answer) {
	a.data(f.envelope(a, object{"index", 0, "text", "", "logprobs", nil, "finish_reason", nil}))
}

func (f completionsFormat) finish(a *Answer) {
	for _, choice := range f.choices(a) {
		a.data(f.envelope(a, choice))
	}
	if a.req.includeUsage {
		a.data(append(f.envelope(a), "usage", f.usage(a)))
	}
	a.out = append(a.out, "data: [DONE]\n\n"...)
}
