package vllm

import (
	"context"

	"focus/policy"
	"focus/policy/render"
	"focus/policy/server"
	"focus/rollout"
)

// Policy samples from one server. It is safe for concurrent use.
type Policy struct {
	*render.Chat
	client *server.Policy
}

// Open loads the tokenizer and returns a policy. It sends nothing to the server;
// call [Policy.Probe] next.
func Open(cfg Config) (*Policy, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return wrap(server.Open(context.Background(), cfg.general()))
}

// New is [Open] with a Chat that is already loaded; cfg.Tokenizer is only its
// name.
func New(cfg Config, chat *render.Chat) (*Policy, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return wrap(server.New(cfg.general(), chat))
}

func wrap(client *server.Policy, err error) (*Policy, error) {
	if err != nil {
		return nil, err
	}
	return &Policy{client.Chat, client}, nil
}

// Probe calls [server.Policy.Probe].
func (p *Policy) Probe(ctx context.Context) error { return p.client.Probe(ctx) }

// Close calls [server.Policy.Close].
func (p *Policy) Close() error { return p.client.Close() }

// Version names the present weights.
func (p *Policy) Version() rollout.PolicyVersion { return p.client.Version() }

// SetVersion calls [server.Policy.SetVersion].
func (p *Policy) SetVersion(v rollout.PolicyVersion) { p.client.SetVersion(v) }

// Abilities says what the probe has found so far.
func (p *Policy) Abilities() policy.Abilities {
	a := p.client.Abilities()
	a.Description.Kind = "vllm"
	return a
}

// Generate calls [server.Policy.Generate].
func (p *Policy) Generate(ctx context.Context, prompt policy.Prompt, sp rollout.SamplingParams) (rollout.Completion, error) {
	return p.client.Generate(ctx, prompt, sp)
}

// Score calls [server.Policy.Score].
func (p *Policy) Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error) {
	return p.client.Score(ctx, prefix, ids)
}

// Stats counts requests since the policy was made.
type Stats struct {
	// Attempts counts the requests that were sent; Retried counts those that were
	// sent again after a failure.
	Attempts, Retried int64
	// Echoed counts the requests for which the server's prompt was compared with
	// the one that was sent.
	Echoed int64
	// BadReplies counts the replies that failed a check. Rescored counts the
	// replies whose ids the server had to score, because too many logprobs were
	// equal.
	BadReplies, Rescored int64
	// EmptyAborts counts the replies that the server aborted before the first id;
	// Continued counts those that it aborted later, so that another request
	// sampled the rest.
	EmptyAborts, Continued int64
}

// Stats returns the present counts.
func (p *Policy) Stats() Stats { return Stats(p.client.Stats()) }
