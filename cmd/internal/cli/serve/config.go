package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"focus/policy"
	"focus/rollout"
)

// Config describes the model and limits the work.
type Config struct {
	// Model is the name that clients use. Required.
	Model string
	// Source tells clients where the tokenizer is: a folder, a name, or "<embedded>". It may be empty.
	Source string
	// Window is the maximum number of ids of prompt and reply together. Required.
	Window int
	// Vocab is the number of ids, with padding. Required.
	Vocab int
	// EOS has the end ids of the model. A reply that ends with the first one has no
	// stop_reason, as in vLLM. Without any, only stop_token_ids and max_tokens end a
	// reply.
	EOS []rollout.TokenID
	// Tokenizer may be nil; see [Tokenizer].
	Tokenizer Tokenizer
	// MaxSeqs is the maximum number of sequences that run at the same time. 0 means 8.
	MaxSeqs int
	// MaxQueue is the maximum number of sequences that wait. 0 means 1024.
	MaxQueue int
	// MaxAlternatives is the largest `logprobs` that the backend supports. With 0 it only
	// returns the logprob of the sampled id.
	MaxAlternatives int
	// MinTokens says that the backend supports Request.MinTokens.
	MinTokens bool
	// PerToken is the time that each sampled id takes at least, so that a test can change the weights during a reply.
	// 0 adds no time. Requests that score or echo a prompt, or have several prompts, are never slowed down.
	PerToken time.Duration
	// MaxBody is the largest request in bytes; 0 means 32 MiB.
	MaxBody int64
	// Score returns the logprobs of a prompt; see policy.Abilities. If it is nil, requests for
	// them are refused.
	Score func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error)
	// ScoreTop also returns the most likely ids, for a request with echo and max_tokens 0. It may be nil.
	ScoreTop func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (policy.Scores, error)
	// LoadWeights gives the backend the checkpoint in a folder. If it is nil, the routes for new
	// weights, pauses and aborts return 404.
	LoadWeights func(ctx context.Context, folder string) error
	// Hosts are the only names, besides loopback addresses, under which those routes change the server.
	// nil allows all. A web page can make its own name lead to this machine.
	Hosts []string
	// Version is the reply of /version. Empty means "focus".
	Version string
	// Log gets one line for each failed request. It may be nil.
	Log *slog.Logger
	// Now is the clock. nil means time.Now.
	Now func() time.Time
}

// Validate reports every problem at once.
func (c Config) Validate() error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("serve config: "+format, args...))
		}
	}
	require(c.Model != "", "model name is empty")
	require(c.Window > 1, "window is %d; it must be at least 2", c.Window)
	require(c.Vocab > 0, "vocab is %d; it must be at least 1", c.Vocab)
	for _, id := range c.EOS {
		require(id >= 0 && int(id) < c.Vocab, "eos id %d is not in [0, %d)", id, c.Vocab)
	}
	require(c.MaxSeqs >= 0, "max seqs is %d; it must not be negative", c.MaxSeqs)
	require(c.MaxQueue >= 0, "max queue is %d; it must not be negative", c.MaxQueue)
	require(c.MaxAlternatives >= 0, "max alternatives is %d; it must not be negative", c.MaxAlternatives)
	require(c.PerToken >= 0, "the time per token is %s; it must not be negative", c.PerToken)
	require(c.MaxBody >= 0, "max body is %d; it must not be negative", c.MaxBody)
	return errors.Join(errs...)
}

// withDefaults replaces zeros by the defaults.
func (c Config) withDefaults() Config {
	if c.MaxSeqs == 0 {
		c.MaxSeqs = 8
	}
	if c.MaxQueue == 0 {
		c.MaxQueue = 1024
	}
	if c.MaxBody == 0 {
		c.MaxBody = 32 << 20
	}
	if c.Version == "" {
		c.Version = "focus"
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}
