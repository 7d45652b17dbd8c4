// Package openenv plays environments of OpenEnv servers. Each rollout has one WebSocket
// connection, which is one session of the server.
//
// Invariants:
//
//  1. An environment with tools offers them to the model. For others, the reply is the
//     action: it becomes the action's text field. If the action has several fields and none of
//     them is the only text, the model gets a tool with these fields.
//  2. Validation errors and the errors of tools are shown to the model, unless they report an
//     outage. An exception of a step and a lost session are failures of the environment.
//  3. The reward of a step is its own; the rewards of a rollout are added up. Null is no
//     reward, and so is NaN, which servers send as null.
//  4. A step over its time limit ends the rollout, because answers have no ids: the next
//     answer could belong to the step before.
//
// An example:
//
//	e, err := openenv.New(openenv.Config{URL: "http://127.0.0.1:8000"})
//	err = e.Abilities().Probe(ctx) // finds out what the model can do there
//
// The model sees the pictures of a tool's result, and each field of an observation that is a picture in base64.
// Other observations are shown as JSON.
package openenv
