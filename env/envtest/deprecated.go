package envtest

import (
	"focus/env"
	"focus/rollout"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [env.Abilities.Tools].
func (e *Sessions) Tools() []rollout.ToolSchema { return e.Abilities().Tools }

// Deprecated: Use [env.HashObservations].
func (*Replayed) ObservationHash(t *rollout.Transition) string { return env.HashObservations(t) }
