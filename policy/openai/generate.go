package openai

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"focus/internal/client/chatapi"
	"focus/internal/fault/blame"
	"focus/policy"
	"focus/rollout"
)

// Generate asks for one reply. The API counts MaxTokens with its own tokenizer, so the reply can
// have more ids than that. The API gets no stop strings: it would not say which of them has ended a reply, and
// could not go on after one in the reasoning.
func (p *Policy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	began := time.Now()
	request, err := p.request(prompt, sp)
	if err != nil {
		return rollout.Completion{}, &policy.Error{Kind: policy.KindRefused, Server: p.client.Name, Err: err}
	}
	reply, err := p.client.Ask(ctx, request)
	if err != nil {
		return rollout.Completion{}, p.policyError(err)
	}
	c := rollout.Completion{
		Tokens: p.words.appendBody(nil, reply.Message), Finish: rollout.FinishLength, Matched: -1,
		CachedTokens: -1, Server: p.client.Name, Latency: time.Since(began),
	}
	if !reply.Cut {
		c.Tokens = append(c.Tokens, markEnd)
		c.Finish = rollout.FinishStop
		c.Matched = markEnd
	} else if len(c.Tokens) == 0 {
		c.Tokens = []rollout.TokenID{markReasoning} // the model has spent all its tokens on reasoning that the API hides
	}
	cutByMaxTokens := reply.Cut && !reply.Full && request.Sampling.MaxTokens == sp.MaxTokens
	if cutByMaxTokens && len(c.Tokens) < sp.MaxTokens {
		// Mark that the reply has reached max_tokens. The API may have counted 512 tokens where there are 300 ids here.
		// Without the mark, the agent would think that the context length had ended the short reply, and record the
		// wrong stop reason.
		c.Tokens = append(c.Tokens, markSpent)
	}
	c.Versions = []rollout.VersionSpan{{Version: rollout.PolicyVersion(reply.Model), End: len(c.Tokens)}}
	return c, nil
}

func (p *Policy) request(prompt policy.Prompt, sp rollout.SamplingParams) (chatapi.Request, error) {
	messages, err := p.words.messages(prompt.Tokens)
	r := chatapi.Request{Messages: messages, Sampling: sp, PromptTokens: prompt.Tokens.Len()}
	if prompt.Exact || len(r.Messages) == 0 {
		return r, policy.ErrInexact
	}
	if err != nil {
		return r, err
	}
	if window := p.window(); window > 0 {
		if r.PromptTokens >= window {
			return r, fmt.Errorf("%w: %d tokens of %d", policy.ErrContextFull, r.PromptTokens, window)
		}
		r.Sampling.MaxTokens = min(sp.MaxTokens, window-r.PromptTokens)
	}
	if sp.OpenEnded && p.config.Window == 0 && sp.MaxTokens >= cmp.Or(max(0, p.window()-r.PromptTokens), rollout.AssumedWindow) {
		r.Sampling.MaxTokens = 0 // only the API knows how much room is left, and how long a reply it allows
	}
	if first := r.Messages[0]; first.Role == roleFields && len(r.Messages) > 1 {
		if err := json.Unmarshal([]byte(first.Content), &r.Fields); err != nil {
			return r, fmt.Errorf("read the fields of the prompt: %w", err)
		}
		r.Messages = r.Messages[1:]
	}
	if first := r.Messages[0]; first.Role == roleTools {
		if err := json.Unmarshal([]byte(first.Content), &r.Tools); err != nil {
			return r, fmt.Errorf("read the tools of the prompt: %w", err)
		}
		r.Messages = r.Messages[1:]
	}
	return r, policy.CheckSampling(sp)
}

// policyError turns an error of the chat API into a [policy.Error] with the same blame. It returns an error of the
// context unchanged.
func (p *Policy) policyError(err error) error {
	e, ok := errors.AsType[*chatapi.Error](err)
	if !ok {
		return err
	}
	out := &policy.Error{Kind: policy.KindServer, Server: p.client.Name, Err: err}
	switch verdict := blame.Of(err); {
	case e.Full:
		out.Kind = policy.KindRefused
		out.Detail = e.Message
		out.Err = policy.ErrContextFull
	case verdict == blame.Refused, verdict == blame.Job:
		out.Kind = policy.KindRefused
	case e.Late:
		out.Kind = policy.KindTimeout
	case e.Status == 0:
		out.Kind = policy.KindUnreachable
	case verdict == blame.Gone:
		out.Kind = policy.KindOverloaded
	case e.Status == http.StatusOK:
		out.Kind = policy.KindBadReply
	}
	return out
}
