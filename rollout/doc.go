// Package rollout has the types that all packages of focus share: tokens,
// messages, turns, states, regions and branch points. It does no IO, reads no
// clock and starts no goroutine. The file docs/reference/glossary.md explains the words.
//
// Invariants:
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
//
// A rollout of one turn:
//
//	s := rollout.NewState(task, seed, session.State, session.Workspace)
//	turn := rollout.NewTurn(prompt, completion)
//	turn.Transition = &rollout.Transition{Done: true, Outcome: &one}
//	s = s.WithTurn(turn)
//	s.Done()                   // true
//	s.Reward()                 // 1, true
//	rollout.Regions(s.Turns()) // one region: base, generated
//
// Package policy talks to a model, package env runs an environment, package
// contexts decides what the model sees, and package search branches.
package rollout
