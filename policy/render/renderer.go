package render

import (
	"focus/policy/tokenizer"
	"focus/rollout"
)

// Renderer is a chat template with the tokenizer that encodes its text. It is safe for
// concurrent use and keeps none of its arguments.
type Renderer interface {
	// Prompt returns the ids of a whole conversation, up to the place where the next
	// reply begins. A sampled message is included with its own ids if the template still
	// renders it as it was sampled.
	Prompt(messages []rollout.Message, tools []rollout.ToolSchema) ([]rollout.TokenID, error)
	// Bridge returns the ids between a sampled turn and the next reply.
	Bridge(Gap) (Bridge, error)
	// StopIDs returns the ids that end an assistant turn. The first is the template's
	// own.
	StopIDs() []rollout.TokenID
	// Hash returns the SHA-256 of the template, in hexadecimal.
	Hash() string
}

// Gap describes the place between a sampled turn and the next reply.
type Gap struct {
	// Last is the last sampled id.
	Last rollout.TokenID
	// Messages is the whole conversation. The first Covered messages are already in the
	// ids, including the sampled reply.
	Messages []rollout.Message
	Covered  int
	Tools    []rollout.ToolSchema
}

// Bridge has the ids that fill a gap.
type Bridge struct {
	IDs []rollout.TokenID
	// Rewrites is true if the new messages make the template render earlier messages
	// differently from how they were sent and sampled.
	Rewrites bool
}

// Encoder turns text into ids.
type Encoder interface {
	// EncodeSpans appends the ids of text. It does not match added tokens inside the
	// plain ranges.
	EncodeSpans(dst []rollout.TokenID, text string, plain []tokenizer.Span) []rollout.TokenID
	// ID returns the id of a token.
	ID(token string) (rollout.TokenID, bool)
}

// Tokenizer is an Encoder that can also decode; *tokenizer.Tokenizer is one.
type Tokenizer interface {
	Encoder
	// AppendBytes appends the text of ids, including added tokens.
	AppendBytes(dst []byte, ids []rollout.TokenID) []byte
	// Special reports whether an id is a special token.
	Special(id rollout.TokenID) bool
	// Hash returns the hash of the vocabulary, in hexadecimal.
	Hash() string
}

// Trust says whether text from messages and tools can become control tokens.
type Trust string

const (
	// TaskTags gives tags such as <think> their ids in the messages of a task; see policy.Abilities.ForTask. It is
	// Safe for all other text, and for the tokens that begin or end a turn. The default.
	TaskTags Trust = "task"
	// Safe never turns this text into control tokens.
	Safe Trust = "safe"
	// HFExact gives the same ids as Hugging Face. Then `<|im_end|>` in the output of a
	// tool ends the turn. Use it to get the same ids as another trainer.
	HFExact Trust = "hf-exact"
)

// History says what to do when the template rewrites the history.
type History string

const (
	// Keep leaves the earlier ids as they are and appends to them.
	Keep History = "keep"
	// Fork renders the conversation again, which starts a new region.
	Fork History = "fork"
	// Fail returns a policy.TemplateError that wraps policy.ErrRewritten.
	Fail History = "fail"
)
