// Package dialect has what differs between inference servers: how a request is written, how a
// reply is read, and where a server tells its model, its load and the name of its weights.
//
// Invariants:
//
//  1. Each request sets every sampling parameter. A reply that a stop string ends has the ids of that string.
//  2. All dialects read into one form, which passes the same checks: the number of ids and
//     logprobs, their values, the prompt, the spans of weights, and the reason for the end.
//  3. An error of a request is a policy.Error with a verdict and the server's own message. It has
//     no key and no password.
//  4. A logprob has the bits that strconv gives for its text.
//
// One attempt:
//
//	found, err := dialect.Identify(ctx, conn, dialect.Wanted{})
//	if err != nil {
//		return err
//	}
//	piece, err := found.Dialect.Send(ctx, conn, &dialect.Request{Model: found.Model, Prompt: ids, Sampling: sp, Max: 64})
//
// It never sends a request again and keeps nothing between requests.
//
// # What servers do not give
//
// SGLang accepts 6 tokens less than its window, and its logprobs are after the temperature but
// before truncation. Through sglang-router the tokenizer cannot be compared, and cache_salt has
// no effect. llama-server and sglang-router do not return the prompt, so only its length is
// checked. llama-server gives no logprob for a token that ends inside a character, or for the tokens of a stop
// string, so each of those costs another request.
package dialect
