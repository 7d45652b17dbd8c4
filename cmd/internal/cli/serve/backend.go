package serve

import (
	"context"

	"focus/rollout"
)

// Backend samples replies. Up to MaxSeqs goroutines call it at the same time. It must return soon
// after ctx ends.
type Backend interface {
	Generate(ctx context.Context, r Request) (Reply, error)
}

// Request is one sequence. MaxTokens is at least 1 and fits the window. StopIDs contains the end ids
// of the model, unless the client asked to ignore them.
type Request struct {
	Prompt   []rollout.TokenID
	Sampling rollout.SamplingParams
	// MinTokens is the number of ids that must be sampled before a stop id is possible. It is
	// 0 unless [Config.MinTokens] is set.
	MinTokens int
	// Alternatives is how many of the most likely ids to return with each sampled id. It is at
	// most [Config.MaxAlternatives].
	Alternatives int
	// OnToken streams the reply. A backend may call it with each token as it is sampled, in
	// order and from one goroutine at a time. It never blocks. An aborted request returns these tokens.
	OnToken func(Token)
}

// Token is a sampled id with its logprob.
type Token struct {
	ID      rollout.TokenID
	Logprob float32
	// Top has the most likely ids at this position, the most likely first.
	Top []Alternative
}

// Alternative is another id that was possible.
type Alternative struct {
	ID      rollout.TokenID
	Logprob float32
}

// Reply has all ids that were sampled for one request, also the stop id.
type Reply struct {
	Tokens []Token
	Finish rollout.Finish
	// Cached is the number of prompt ids that came from the prefix cache. It is -1 if the
	// backend does not know.
	Cached int
}

// Tokenizer lets the server read and write text. Without one, prompts must be ids, text is empty,
// and /tokenize and /detokenize return 404.
type Tokenizer interface {
	// Encode turns markers in a prompt into special ids, as vLLM does.
	Encode(text string) ([]rollout.TokenID, error)
	// Decode writes special ids too. An unknown id gives an empty text.
	Decode(ids []rollout.TokenID) string
	// Special reports whether an id is hidden under skip_special_tokens.
	Special(id rollout.TokenID) bool
}

// Pieces is a tokenizer that can show an id as its vocabulary entry.
type Pieces interface {
	Piece(id rollout.TokenID) string
}
