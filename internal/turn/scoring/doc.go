// Package scoring reads and checks what a reward or an environment says beside a score.
//
// The key mistake_turn names the turn where a rollout went wrong. The numbers beside it are metrics.
// The key agents has scores for the agents of a program:
//
//  1. An agent gets its own score, or else the score of the rollout. Without either, the rollout has no reward.
//  2. A score of nil does not apply to its agent.
//  3. The score of an agent that has no trained turn is not used. A game can end before the second player moves.
//  4. Without a score of its own, the rollout has the mean of its agents.
package scoring
