package policy

import (
	"context"
	"encoding/json"

	"focus/internal/fault/notice"
	"focus/internal/turn/template"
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
	// Append is Continue for the text of a reward, or for a fold in place. It appends also where the chat
	// template would rewrite the history. It can be nil if Continue always appends.
	Append func(prev *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (Prompt, error)
	// Borrows reports whether a Continue function is known to keep no part of the slice all, so that the caller
	// may use its memory again. It gets the function, because a wrapper may have replaced that.
	Borrows func(next func(*rollout.Turn, []rollout.Message, []rollout.ToolSchema) (Prompt, error)) bool
	// Score returns one logprob for each of ids, given prefix and the ids before
	// it. It uses the present weights at temperature 1 without truncation. The
	// first id of a sequence has no logprob: NaN.
	Score func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID) ([]float32, error)
	// ScoreTop is Score that also returns the k most probable ids in each place. The prefix is not empty, and k may be 0.
	ScoreTop func(ctx context.Context, prefix rollout.Tokens, ids []rollout.TokenID, k int) (Scores, error)
	// Vocabulary returns the tokens by id, as the tokenizer's file spells them. An id that it lacks has "".
	Vocabulary func() []string
	// CheckArrays returns an error that says what to change, unless replies that are sampled with sp have
	// the arrays that it names. It may name none. Call it after Probe and before the first request for arrays.
	CheckArrays func(ctx context.Context, sp rollout.SamplingParams) error
	// CheckPictures returns an error that says what to change, unless pictures reach the model as the
	// prompt says. Call it after Probe. It is nil for a policy that takes only text.
	CheckPictures func(context.Context) error
	// PictureIDs are the ids that may stand only in the span of a picture. A reply ends at one of them, and
	// must not be trained or continued.
	PictureIDs []rollout.TokenID
	// Bind gives Prepare and Continue a context until release is called. For a picture they may wait
	// for a server, and that wait ends with the context. Without one, it ends with Close.
	Bind func(context.Context) (release func())
	// Decode returns the text of ids, added tokens included. For each id, ends
	// has the byte offset in the text at which the id ends.
	Decode func(ids []rollout.TokenID) (text string, ends []int)
	// Encode returns the ids of a text of the model, added tokens included.
	Encode func(text string) []rollout.TokenID
	// EncodePrompt is Encode for a whole prompt without a chat template. It adds the ids that the
	// tokenizer puts around a text, such as BOS.
	EncodePrompt func(text string) ([]rollout.TokenID, error)
	// Bytes returns the bytes of an id, which can be a part of a character. An unknown id has none.
	Bytes func(id rollout.TokenID) []byte
	// Text returns the text of ids without special tokens, as trainers pass it to reward
	// functions. Words of the chat template, such as the names of roles, stay.
	Text func(ids []rollout.TokenID) string
	// Template shows how the model's chat template writes replies.
	Template Template
	// Variables are the names that the chat template reads. For a chat API, they are the fields of a
	// request that are passed on.
	Variables []string
	// WithVariables returns the chat template with other values of some Variables. Their text never becomes
	// a control token.
	WithVariables func(values map[string]json.RawMessage) (Variant, error)
	// ForTask returns p, the policy with these abilities, as it renders the prompts of one task: with the task's
	// TemplateKwargs, and with the ids of the tags in its Messages. The result is nil if p renders them so
	// already, and it has no ForTask itself.
	ForTask func(p Policy, task rollout.Task) (Policy, error)
	// Rewrites counts the prompts in which the template rendered the history in
	// another way than it was sampled.
	Rewrites func() int64
	// Sampled counts the ids that the policy has sampled, also those of replies that have not ended.
	// It is nil if the policy sees only whole replies.
	Sampled func() int64
	// Warnings are problems that the user should know before a run starts.
	Warnings []string
	// Notices are those of Warnings that have a code. Only the policies of focus set it. The other texts get the
	// code policy-warning.
	Notices []notice.Warning
	// Description is written to the run.
	Description Description
	// Backend manages the servers or the engine of the policy, and their weights. It is nil if there is nothing to
	// manage; [Abilities.Control] saves that check.
	Backend Backend
	// Probe checks the server before a run starts.
	Probe func(context.Context) error
	// Close releases what the policy holds.
	Close func() error
}

// Variant is the result of [Abilities.WithVariables].
type Variant struct {
	// Prepare is as in [Policy]. A message may only have sampled ids if it was sampled with the same values.
	Prepare func(messages []rollout.Message, tools []rollout.ToolSchema) (Prompt, error)
	// Continue is as in [Abilities], for a turn that was sampled with the same values.
	Continue func(prev *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (Prompt, error)
	// Template is as in [Abilities].
	Template Template
}

// Scores is the result of [Abilities.ScoreTop].
type Scores struct {
	// Logprobs has one entry for each id.
	Logprobs []float32
	// TopIDs and TopLogprobs have k entries for each id, best first.
	TopIDs      []rollout.TokenID
	TopLogprobs []float32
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

// Template gives a parser what it needs to know about a chat template: how it writes a reply (Sample), which
// markers it has (Knows, Reasoning), and whether focus describes the format of calls to the model (DescribesCalls).
type Template = template.Template

// Written is a reply as a chat template writes it.
type Written = template.Written

// LookUp is the tool of the short conversations that show how a chat template writes tools and calls.
var LookUp = template.LookUp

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
	// JoinsUserTo has the roles after which the chat template refuses a user message. A prompt has the text of such a
	// message at the end of the message before it.
	JoinsUserTo []rollout.Role `json:"joins_user_to,omitempty"`
	// Weights is empty if Version already tells one model from another.
	Weights Weights `json:"weights,omitzero"`
}
