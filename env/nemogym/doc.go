// Package nemogym plays environments of NeMo-Gym resources servers. It is the agent: the
// model calls the tools of the task's row, and the server gives the reward.
//
// Invariants:
//
//  1. Each rollout has its own cookies, by which the server knows its session.
//  2. A server with /verify scores the whole rollout at its end. A server with /step gives a
//     reward for each step, and the rewards are added up.
//  3. A reward that the server masks (mask_sample) is no reward.
//  4. What a tool answers is shown to the model as it is, also if it is an error. A server
//     that cannot be reached and an outage behind a tool are failures of the environment.
//
// An example:
//
//	e, err := nemogym.New(nemogym.Config{URL: "http://127.0.0.1:8000"})
//	err = e.Abilities().Probe(ctx) // finds out which of the two kinds it is
//
// The tasks come from a file of the data set: the server gets their rows as they are.
package nemogym
