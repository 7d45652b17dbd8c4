package policy

import (
	"context"

	"focus/rollout"
)

// This file keeps names of earlier releases. See docs/upgrading.md.

// Deprecated: Use [Abilities.Continue]. focus does not look for this interface.
type Continuer interface {
	Continue(prev *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (Prompt, error)
}

// Deprecated: Use [Abilities.Decode]. focus does not look for this interface.
type Decoder interface {
	Decode(ids []rollout.TokenID) (text string, ends []int)
}

// Deprecated: Use [Abilities.Description]. focus does not look for this interface.
type Describer interface{ Describe() Description }

// Deprecated: Use [Abilities.ExactTokens]. focus does not look for this interface.
type ExactTokens interface{ ExactTokens() }

// Deprecated: Use [Abilities.Reproducible]. focus does not look for this interface.
type Reproducible interface{ Reproducible() }

// Deprecated: Use [Abilities.Score]. focus does not look for this interface.
type Scorer interface {
	Score(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error)
}

// Deprecated: Use [Abilities.StopIDs]. focus does not look for this interface.
type Terminators interface{ StopIDs() []rollout.TokenID }

// Deprecated: Use [Abilities.Window]. focus does not look for this interface.
type Window interface{ Window() int }
