package server

import (
	"cmp"

	"focus/policy"
	"focus/rollout"
)

// Capabilities say what a server can do, as the probe found it.
type Capabilities struct {
	// Dialect is the name of the API in use, and Engine is vLLM, SGLang or llama-server.
	Dialect, Engine string
	// Router says that the server passes requests on to others.
	Router bool
	// Adapter is Model if that is a LoRA adapter, and otherwise empty.
	Model, Adapter string
	Window         int
	// Server is the version of the server, and Weights its name for the weights;
	// empty when unknown.
	Server, Weights string
	// Loaded has the folder of the weights and their logprobs for a fixed text, which show other weights under the
	// same name.
	Loaded policy.Weights
	// NamesIDs says that logprobs contain the ids, so that not every request must
	// ask for token_ids, which also return the whole prompt.
	NamesIDs bool
	// Echo says that the server can return the prompt. Otherwise only its length is compared.
	Echo bool
	// Spans says that replies name their weights. NamesWeights says that the server can be asked for their name.
	Spans, NamesWeights bool
	// Load says that the server reports its load.
	Load bool
	// CacheTokens is the size of the prefix cache of one rank, if the server tells it.
	CacheTokens int
	// NoPrefixCache says that the server was started without a prefix cache.
	NoPrefixCache bool
	// CountsCached says that replies tell how many tokens of their prompt were cached.
	CountsCached bool
	// Offloads says that the server keeps blocks of its cache outside the GPU too. ExternalCache says that it does
	// so through a connector or a store, which may not drop them when the weights change.
	Offloads, ExternalCache bool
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

// description returns the capabilities as a run records them. The keys ids, logprobs and stop_ids_included are always
// true, because the probe refuses a server that lacks one of them.
func (s *Capabilities) description() map[string]any {
	return map[string]any{
		"ids": true, "logprobs": true, "stop_ids_included": true, "echo": s.Echo,
		"dialect": s.Dialect, "router": s.Router, "versions_in_replies": s.Spans, "load": s.Load,
		"ids_in_logprobs": s.NamesIDs, "window": s.Window, "server_version": cmp.Or(s.Server, "unknown"), "weight_version": cmp.Or(s.Weights, "unknown"),
		"logprob_mode_measured": cmp.Or(string(s.Mode), "unknown"), "score": s.Score, "tokenizer_checked": s.TokenizerChecked,
		"abort": cmp.Or(s.Abort, "unknown"),
	}
}

// Replica describes one of the servers of a policy.
type Replica struct {
	// URL is the address of the server, without a password.
	URL string
	// Err says why the server gets no work; nil if it does.
	Err error
	// Capabilities are what the server's probe has found, with the present name of its weights. Engine is empty if the
	// server has never answered.
	Capabilities
}

// describeReplicas returns the address, the state and the capabilities of each listed replica.
func (f *fleet) describeReplicas() (list []Replica) {
	all := f.all()
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, r := range all {
		_, err := f.ledger.state(r)
		s := r.probeResult.Load().Capabilities
		s.Weights = r.observed.Name
		list = append(list, Replica{r.conn.Name, describeFailure(err), s})
	}
	return list
}
