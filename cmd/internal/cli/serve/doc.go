// Package serve is an HTTP server for a model with the same API as vLLM. It has completions by token
// ids and the routes that clients use to probe a server. A client that exchanges token ids with vLLM
// works without a change.
//
// Invariants:
//
//  1. A reply has every sampled id with its logprob, in order, also the stop id. The text can
//     leave out special tokens, the ids never do.
//  2. A field that changes the samples is used, or refused with status 400 and its name. Fields
//     without an effect on samples are ignored (priority, cache_salt, session_id, user), and so
//     are fields that vLLM does not know.
//  3. The defaults are those of `vllm serve --generation-config vllm`: 16 tokens, temperature 1,
//     no truncation, a random seed.
//  4. At most MaxSeqs sequences run at the same time, and at most MaxQueue wait, in the order of
//     their arrival. Further requests get status 503 at once.
//  5. If a client disconnects, its sequences are cancelled. No goroutine runs longer than the
//     request that started it.
//  6. Prompt and reply never exceed the window together. max_tokens is lowered if necessary, as
//     in vLLM 0.32. A prompt that leaves no room for a reply is refused.
//  7. An aborted sequence returns its ids so far, with the finish reason abort. A request that scores its prompt
//     is never aborted.
//  8. When /pause has returned, no sequence runs until /resume.
//
// A server over a backend:
//
//	h, err := serve.New(serve.Config{
//		Model: "tiny", Window: 2048, Vocab: 1024, EOS: []rollout.TokenID{2},
//	}, backend)
//	if err != nil {
//		return err
//	}
//	ln, err := serve.Listen("") // 127.0.0.1:8000
//	if err != nil {
//		return err
//	}
//	return serve.Serve(ctx, ln, h, 10*time.Second)
//
// It does not offer chat, stop strings in a stream, penalties, grammars or LoRA. Of vLLM's development mode it has
// the routes for new weights, pauses and aborts. It has no authentication, so use it only on the loopback interface.
package serve
