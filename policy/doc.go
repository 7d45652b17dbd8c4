// Package policy is the model that is trained, as focus sees it: it turns
// messages into token ids, samples replies and turns ids back into text. The
// implementations are subpackages; all of them pass the tests of package
// policytest.
//
// Invariants:
//
//  1. Generate returns exactly what the server sampled: one logprob for each id,
//     the id that ended the reply included, without padding, and never tokenised
//     again. A reply that fails a check is an [Error], never a Completion.
//  2. Each request has its own seed and sets every sampling parameter. A server's
//     own defaults never apply.
//  3. A prompt that continues an earlier turn has that turn's ids and then the
//     ids of the new text. The turn itself is never rendered again.
//  4. A request never asks for more ids than the window has room for.
//  5. An error says whether another try can help. It never becomes a reward.
//
// One generate request:
//
//	p, err := pol.Prepare(messages, tools)
//	if err != nil {
//		return err
//	}
//	sp := rollout.DefaultSampling()
//	sp.MaxTokens, sp.Seed = 256, rollout.DeriveSeed("run", "task", "0")
//	c, err := pol.Generate(ctx, p, sp)
//	if errors.Is(err, policy.ErrContextFull) {
//		// the prompt leaves no room for a reply
//	}
//	turn := rollout.NewTurn(p.Tokens, c)
//
// Package parser parses the replies, and package contexts decides what a prompt
// contains.
//
// A policy that wraps another and overrides Prepare or Continue must also override
// [Abilities.ForTask]. Otherwise it behaves as with `tokens: safe`, and refuses the
// template variables of a task.
package policy
