// Package vllm is a policy that uses the /v1/completions route of one vLLM server, or of another
// server with that route. It is package [focus/policy/server] with one address and one dialect,
// and has its invariants.
//
// A policy:
//
//	cfg := vllm.Defaults()
//	cfg.URL, cfg.Tokenizer = "http://127.0.0.1:8000", "models/qwen3"
//	pol, err := vllm.Open(cfg)
//	if err != nil {
//		return err
//	}
//	defer pol.Close()
//	if err := pol.Probe(ctx); err != nil {
//		return err // one line: the URL, the problem, what to do
//	}
//
// Deprecated: Use [focus/policy/server], which also has replicas, SGLang and llama-server.
package vllm
