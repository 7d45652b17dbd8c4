// Package rollout has the values that all packages of focus share: tokens, messages, turns and the state of a
// rollout. Use it to read what an agent has played, and to write an environment or a context manager.
//
// Package agent returns a [State]. This reads its reward, its conversation and its training sequences:
//
//	reward, scored := s.Reward()
//	for _, m := range s.Episode().Completion() {
//		fmt.Println(m.Role, m.Content)
//	}
//	for _, region := range rollout.Regions(s.Turns()) {
//		ids := region.Tokens().Slice() // region.Pieces says which of them the model has sampled
//	}
//
// # The main types
//
//   - [Tokens] is a sequence of token ids, which branches share without a copy.
//   - A [Turn] is one request to the model: its prompt, the sampled ids and the answer of the environment.
//   - A [State] is a rollout so far. It has the log of its turns, and the messages that the model sees next.
//   - An [Episode] is what has happened, also in messages that the model no longer sees. Rewards read it.
//   - A [Region] is a run of turns that becomes one training sequence.
//
// The file docs/reference/glossary.md explains the other words.
//
// # Rules
//
//  1. Every value that a [State] refers to is immutable, except the workspace.
//     Changing a State returns a new State, which shares what did not change.
//     [State.Fork] copies the workspace and shares the rest.
//  2. [Tokens] hold exactly the ids that the model saw. Appending copies only
//     the new ids, forking copies none, and text is never tokenised again.
//  3. The turn log only grows. A turn is complete when it is appended, and is
//     never changed.
//  4. Done, Reward, TurnsTaken, Folds, Edge and Regions are computed from the
//     log and are not stored beside it.
//  5. The pieces of a [Region], joined, are exactly the prompt and the sampled
//     ids of its last turn.
//  6. A failure of the infrastructure is never a reward: a rollout that it ended
//     has no reward.
//  7. Values for each token beyond ids and logprobs are named arrays. A row of an
//     [Array] is about the id at its own position. A turn holds only the rows that
//     came with its reply, so branches share the others.
//  8. A rollout can have several conversations, whose turns may interleave. A
//     [Region] has turns of one of them. The rollout still has one reward.
//  9. [Tokens] know which of their ids stand for which [Picture]. Sequences with equal
//     ids and other pictures are not equal, and have other hashes.
//  10. The [Episode] is computed from the log too. It has what happened, while [State].Messages
//     has what the model sees next. Whatever judges a rollout reads the episode.
//  11. Each [StopReason] declares once, in stop.go, whether its rollout is scored, trained and truncated.
//     Other code asks its methods, and keeps no list of its own. A switch over reasons names them all.
//
// The package does no IO, reads no clock and starts no goroutine. Package policy talks to a model, package env runs an
// environment, package contexts decides what the model sees, and package search branches.
package rollout
