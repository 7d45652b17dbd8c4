// Package openai is a policy behind any OpenAI-compatible chat API. It serves evaluation and the
// collection of conversations.
//
// A chat API shows no token ids, so this policy writes the conversation in ids of its own: tiktoken's ids for the
// texts, and marks between them. Triggers, budgets and the log of replies work on these.
//
// Invariants:
//
//  1. No reply is exact or has logprobs, so no row is trainable.
//  2. The ids of a prompt hold the whole request: its messages and tools are read back from them.
//     A picture is a span of ids, whose length is an estimate.
//  3. Text never becomes a mark, so only a native tool call is a call.
//
// Example:
//
//	p, err := openai.Open(openai.Config{API: openai.API{URL: "http://127.0.0.1:8000/v1"}})
//	if err != nil {
//		return err
//	}
//	err = p.Abilities().Probe(ctx)
//
// It does not stream, continue a reply, or score.
package openai
