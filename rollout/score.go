package rollout

import "errors"

// ScoreRequest asks for the logprobs that the policy gives to a reply after a conversation. The reply is either Text
// or Turns.
type ScoreRequest struct {
	// Messages is the conversation before the reply. Its last message must not be an assistant message. A
	// message with [Message].Sampled keeps these ids. If Messages is nil, each of Turns is scored after
	// the prompt that it was sampled with.
	Messages []Message
	// NoTools leaves the tools out of the prompt that is rendered from Messages. Otherwise that prompt shows Tools. If
	// they are nil, it shows those of the first of Turns, or else those of the task and of its context manager.
	NoTools bool
	Tools   []ToolSchema
	// Text is the reply to score. It is tokenized without the token that ends a reply. Begin stands before it in the
	// reply, and is not scored.
	Begin, Text string
	// Turns are sampled turns whose ids are scored. Given text between them is read by the policy, but not scored. If
	// Messages is set, the turns must be the segments of one reply.
	Turns []*Turn
	// Top is how many of the most likely ids to return for each position of the reply. Default: none.
	Top int
}

// ScoreResult answers a [ScoreRequest].
type ScoreResult struct {
	// IDs are the token ids of the scored reply. Logprobs has the logprob of each, at temperature 1 without truncation.
	IDs      []TokenID `json:"ids,omitempty"`
	Logprobs []float32 `json:"logprobs,omitempty"`
	// TopIDs and TopLogprobs have [ScoreRequest].Top entries for each id, best first.
	TopIDs      []TokenID `json:"top_ids,omitempty"`
	TopLogprobs []float32 `json:"top_logprobs,omitempty"`
	// Version names the weights that have computed all logprobs of the result. It is empty if the reply has no ids.
	Version PolicyVersion `json:"version"`
	// TooLong is empty, or says why there are no logprobs. It comes only together with [ErrTooLongToScore].
	TooLong string `json:"too_long,omitempty"`
}

// ErrTooLongToScore says that the prompt and the reply of a [ScoreRequest] do not fit the context length. The scores
// of the other requests are returned with it.
var ErrTooLongToScore = errors.New("too long to score")
