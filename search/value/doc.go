// Package value estimates the expected reward at the checkpoints of a search. A value model is a [Func], or a
// server that a [Client] asks:
//
//	job.Value = func(ctx context.Context, s rollout.State) (float64, error) { return critic(ctx, s.Episode()) }
//
// # A server
//
// The server reads token ids and answers with numbers.
// A request is one POST with at most Batch states:
//
//	{"states": [{"task_id": "t-1", "turns": 2, "token_ids": [1, 2, 3]}, …]}
//
// token_ids is the whole prompt that the policy would be sent next. turns is
// the number of turns of the rollout so far, with folds. The answer has one
// number for each state, in the same order, or null if there is none:
//
//	{"values": [0.25, null, …]}
//
// Invariants:
//
//  1. A value is missing (nil) and never zero if the request failed or was
//     late, if the value is null or not finite, or if the answer has the wrong
//     length. Missing values are counted by cause and not requested again.
//  2. States of all rollouts share requests. A request is sent when it is full
//     or its first state has waited for Wait, and a connection is free.
//  3. At most Connections requests are open at once.
//  4. One goroutine owns the open batch. When Close returns, this goroutine
//     and all requests have ended, and every caller has an answer.
//  5. If a caller stops waiting, the request continues for the other states in
//     it.
//
// The states that share a request depend on timing. The value of a state must
// not depend on them, otherwise the same job gives different trees.
//
//	model, err := value.New(value.Defaults().At("http://127.0.0.1:9000/values"))
//	model.Reads(prompt)
//	defer model.Close()
//	estimates := model.Values(ctx, states)
//
// The package does not retry and does not train the model.
package value
