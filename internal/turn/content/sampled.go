package content

import (
	"context"

	"focus/rollout"
)

// Sampled describes how a reply was sampled. Most environments need only the action, but a verifier may also read the
// reasoning and the number of tokens. It can describe all replies of a rollout; its counts of tokens are then sums.
type Sampled struct {
	Content, Reasoning   string
	PromptTokens, Tokens int
	// Cut says that the reply ended at its limit of tokens.
	Cut bool
}

// SampledOf describes the reply of a turn, which was read as m.
func SampledOf(t *rollout.Turn, m rollout.Message) Sampled {
	t = t.Unbroken()
	return Sampled{
		Content:      m.Content,
		Reasoning:    m.Reasoning,
		PromptTokens: t.PrefixLen - t.Begun,
		Tokens:       t.Context.Len() - t.PrefixLen + t.Begun,
		Cut:          t.Finish == rollout.FinishLength,
	}
}

type sampledKey struct{}

// WithSampled returns the context for the step that applies r.
func WithSampled(ctx context.Context, r Sampled) context.Context {
	return context.WithValue(ctx, sampledKey{}, r)
}

// SampledIn returns the reply of a step. It is zero if no policy made the action.
func SampledIn(ctx context.Context) Sampled {
	r, _ := ctx.Value(sampledKey{}).(Sampled)
	return r
}
