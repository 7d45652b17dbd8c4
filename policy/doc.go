// Package policy is the model that is trained, as focus sees it: it turns
// messages into token ids, samples replies and turns ids back into text.
//
// Usually you open a policy and give it to [focus/agent.Config]. This is one request by hand:
//
//	prompt, err := model.Prepare([]rollout.Message{rollout.User("2+3?")}, nil)
//	if err != nil {
//		return err
//	}
//	sp := rollout.DefaultSampling()
//	sp.MaxTokens = 256
//	sp.StopIDs = model.Abilities().StopIDs
//	reply, err := model.Generate(ctx, prompt, sp)
//	if err != nil {
//		return err
//	}
//	text, _ := model.Abilities().Decode(reply.Tokens)
//
// The policies are subpackages:
//
//   - [focus/policy/server.Open] samples token ids from vLLM, SGLang or llama-server.
//   - [focus/policy/tinylm.NewPolicy] runs a small model in this process.
//   - [focus/policy/openai.Open] asks a chat API. Its replies can be evaluated, but not trained.
//   - [focus/policy/scripted.New] replies as a Go function says, for tests.
//
// All of them pass the tests of package policytest, and so should your own.
//
// # Rules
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
// Package parser parses the replies, and package contexts decides what a prompt
// contains.
//
// A policy that wraps another and overrides Prepare or Continue must also override
// [Abilities.ForTask]. Otherwise it behaves as with `tokens: safe`, and refuses the
// template variables of a task.
package policy
