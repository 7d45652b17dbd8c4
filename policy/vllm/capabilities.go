package vllm

import (
	"focus/policy"
	"focus/rollout"
)

// Capabilities say what a server can do, as the probe found it.
type Capabilities struct {
	Model  string
	Window int
	// Server is the version of the server, and Weights its name for the weights;
	// empty when unknown.
	Server, Weights string
	// Loaded helps to notice other weights under the same name.
	Loaded policy.Weights
	// NamesIDs says that logprobs contain the ids, so that not every request must
	// ask for token_ids, which also return the whole prompt.
	NamesIDs bool
	// Mode is the logprob mode that the probe measured; empty when it could not.
	Mode rollout.LogprobMode
	// Score says that the server can return the logprobs of a prompt.
	Score bool
	// TokenizerChecked says that the server's tokenizer gave the same ids as
	// ours.
	TokenizerChecked bool
	// Abort is the route for aborting requests; empty when there is none.
	Abort string
}

// Capabilities returns what the probe has found; before the probe, what the
// configuration says.
func (p *Policy) Capabilities() Capabilities {
	s := p.client.Capabilities()
	return Capabilities{
		Model: s.Model, Window: s.Window, Server: s.Server, Weights: s.Weights, Loaded: s.Loaded, NamesIDs: s.NamesIDs,
		Mode: s.Mode, Score: s.Score, TokenizerChecked: s.TokenizerChecked, Abort: s.Abort,
	}
}
