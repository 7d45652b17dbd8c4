package policy

import (
	"context"

	"focus/rollout"
)

// Policy is the model that is trained. It turns messages into token ids and
// samples replies. It is safe for concurrent use.
type Policy interface {
	// Prepare renders a whole conversation with its tools, up to the point where
	// the next reply begins.
	Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (Prompt, error)
	// Generate samples one reply. Its errors are *[Error] or those of the
	// context.
	Generate(ctx context.Context, p Prompt, sp rollout.SamplingParams) (rollout.Completion, error)
	// Version names the present weights. The weights can change before the next
	// request arrives; [rollout.Completion] says which ones made a reply.
	Version() rollout.PolicyVersion
	// Abilities says what else the policy can do. A policy that uses a server
	// knows this only after [Abilities.Probe], so ask again after it.
	Abilities() Abilities
}

// Abilities say what a policy can do now. A function is nil when the policy
// cannot do it. A wrapper passes the value on.
type Abilities struct {
	// ExactTokens says that the server gets exactly the ids of the prompt and
	// returns exactly the ids that it sampled.
	ExactTokens bool
	// Reproducible says that the same prompt, sampling parameters and seed give
	// the same ids, also when other requests run at the same time.
	Reproducible bool
	// Window is the most ids of prompt and reply together; 0 is unknown.
	Window int
	// StopIDs end an assistant turn.
	StopIDs []rollout.TokenID
	// Continue returns the prompt for the turn after prev: the ids of prev, the
	// template's text after a reply, the new messages, and the start of the next
	// reply. The argument all is the whole conversation; its first prev.Covers
	// messages are already in prev.
	Continue func(prev *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (Prompt, error)
	// Score returns one logprob for each of ids, given prefix and the ids before
	// it. It uses the present weights at temperature 1 without truncation. The
	// first id of a sequence has no logprob: NaN.
	Score func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error)
	// Decode returns the text of ids, added tokens included. For each id, ends
	// has the byte offset in the text at which the id ends.
	Decode func(ids []rollout.TokenID) (text string, ends []int)
	// Encode returns the ids of a text of the model, added tokens included.
	Encode func(text string) []rollout.TokenID
	// Text returns the text of ids without special tokens, as trainers pass it to reward
	// functions. Words of the chat template, such as the names of roles, stay.
	Text func(ids []rollout.TokenID) string
	// Template shows how the model's chat template writes replies.
	Template Template
	// Rewrites counts the prompts in which the template rendered the history in
	// another way than it was sampled.
	Rewrites func() int64
	// Warnings are problems that the user should know before a run starts.
	Warnings []string
	// Description is written to the run.
	Description Description
	// LoadWeights replaces the weights by those in a checkpoint folder, and names them.
	// Requests may run meanwhile. Those that begin after it has returned nil get the new weights.
	LoadWeights func(ctx context.Context, checkpoint string, version rollout.PolicyVersion) error
	// SetVersion names the weights. A trainer that moves weights itself calls it when they have
	// arrived. Requests that begin after it record this version.
	SetVersion func(rollout.PolicyVersion)
	// Lineage returns what the policy knows about the weights of its servers.
	Lineage func() Lineage
	// Inherit takes over the Lineage of an earlier policy. Call it after Probe and before the first request.
	Inherit func(Lineage)
	// Pause returns when the servers work on no request, and sends none until resume is called.
	// Replies that it has interrupted then go on.
	Pause func(context.Context) (resume func(), err error)
	// Servers returns the state and the counts of each server, also of those that have left.
	Servers func() []Server
	// Probe checks the server before a run starts.
	Probe func(context.Context) error
	// Close releases what the policy holds.
	Close func() error
}

// Prompt is the input of a generate request.
type Prompt struct {
	Tokens rollout.Tokens
	// Covers is how many messages of the conversation Tokens contains.
	Covers int
	// Exact says that the prompt ends inside a reply: its last ids were sampled,
	// and the next id continues the same reply. A policy that cannot send exact
	// ids must refuse such a prompt. It is false for the prompt of a new turn.
	Exact bool
	// Rewrote says that the template rendered the history in another way than it
	// was sampled, so a new region starts here.
	Rewrote bool
	// Prefill is how many of the last ids are the given beginning of the reply.
	Prefill int
}

// Template gives a parser what it needs to know about a chat template.
type Template interface {
	// Sample returns how the template writes the last message of a conversation,
	// which is a reply.
	Sample(messages []rollout.Message, tools []rollout.ToolSchema) (Written, error)
	// Knows reports whether marker is an added token of the model or occurs in
	// its chat template.
	Knows(marker string) bool
	// DescribesCalls reports whether focus adds an instruction that tells the model
	// to write calls in Hermes format, because the template has no format of its
	// own.
	DescribesCalls() bool
	// Reasoning returns the markers before and after the model's reasoning; empty if
	// the template has none. It returns an error if the prompt opens the reasoning
	// but the closing marker is unknown.
	Reasoning() (open, closing string, err error)
}

// Written is a reply as a chat template writes it.
type Written struct {
	// Prompt is the text of the prompt that the reply answers.
	Prompt string
	// Text is the reply, and End is the text of the token that ends it. End is
	// empty when the template writes none.
	Text, End string
	// Guessed says that the template cannot write tool calls. Those in Text then
	// have the most common format.
	Guessed bool
}

// Description is what a run records about its policy, also in the metadata of
// its files.
type Description struct {
	Kind          string `json:"kind"`
	Model         string `json:"model"`
	TokenizerHash string `json:"tokenizer_sha256"`
	TemplateHash  string `json:"template_sha256"`
	// Template says which files of the model's folder the chat template comes from.
	Template     string         `json:"template,omitempty"`
	LogprobMode  string         `json:"logprob_mode"`
	Window       int            `json:"window"`
	Capabilities map[string]any `json:"capabilities,omitempty"`
	// Weights is empty if Version already tells one set of weights from another.
	Weights Weights `json:"weights,omitzero"`
}
