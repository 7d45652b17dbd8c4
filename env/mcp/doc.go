// Package mcp plays environments that are servers of the Model Context Protocol: the model
// calls their tools until it answers without a call.
//
// Invariants:
//
//  1. Each rollout has its own session: a process of its own, or a session of an HTTP server.
//  2. The error of a tool is shown to the model, and so is that for invalid arguments. An outage
//     behind a tool, an exception that the server hides and a lost session are failures.
//  3. The environment gives no reward, because the protocol has none. The job's `reward:`
//     scores the rollout.
//
// An example:
//
//	e := mcp.New(mcp.Config{Command: []string{"python3", "server.py"}})
//	err := e.Abilities().Probe(ctx) // starts the server once and lists its tools
//
// The tasks come from a file, because the protocol has none. The model sees the pictures of a
// result, and a note in place of a sound or another file.
package mcp
