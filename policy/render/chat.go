package render

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"

	"focus/internal/fault/notice"
	"focus/policy"
	"focus/rollout"
)

// Chat is the part of a policy that works with text: a renderer, its tokenizer, and what
// to do when the template rewrites the history. A policy that samples token ids embeds a
// Chat and starts from its Abilities.
type Chat struct {
	renderer  Renderer
	tokenizer Tokenizer
	history   History
	rewrites  *atomic.Int64
	// from is the file of the chat template. warning says that there is none.
	from, warning string
	response      responseTemplate
	// postProcessor is nil if the tokenizer comes from no folder.
	postProcessor *lazyPostProcessor
	// expand is nil if the policy reads only text. It is a pointer, so that a Chat stays comparable.
	expand *func(rollout.Picture) ([]rollout.TokenID, error)
}

// NewChat returns a Chat. An empty history means [Fork].
func NewChat(r Renderer, tok Tokenizer, history History) (*Chat, error) {
	switch history {
	case "":
		history = Fork
	case Keep, Fork, Fail:
	default:
		return nil, fmt.Errorf("history is %q, must be keep, fork or fail", history)
	}
	return &Chat{renderer: r, tokenizer: tok, history: history, rewrites: new(atomic.Int64)}, nil
}

// Abilities returns the abilities that come from the renderer and the tokenizer.
func (c *Chat) Abilities() policy.Abilities {
	a := policy.Abilities{Continue: c.Continue, Decode: c.Decode, Text: c.Text, StopIDs: c.StopIDs(), Rewrites: c.Rewrites, Warnings: c.Warnings()}
	a.Notices = notice.ModelFolder.Each(c.faults()...)
	a.Description.TokenizerHash, a.Description.TemplateHash = c.TokenizerHash(), c.TemplateHash()
	a.Description.Template = c.from
	if t, ok := c.tokenizer.(interface{ Spellings() []string }); ok {
		a.Vocabulary = t.Spellings
	}
	a.Encode = func(text string) []rollout.TokenID { return c.tokenizer.EncodeSpans(nil, text, nil) }
	a.Append = c.appendAlways
	a.ForTask = c.forTask
	a.EncodePrompt = c.encodePrompt
	a.Bytes = func(id rollout.TokenID) []byte { return c.tokenizer.AppendBytes(nil, []rollout.TokenID{id}) }
	if _, ok := c.renderer.(sampler); ok {
		a.Template = c
	}
	if t, ok := c.renderer.(*Template); ok {
		a.Borrows = c.isContinue
		a.Variables = t.variables
		a.WithVariables = c.withVariables
		for _, role := range []rollout.Role{rollout.RoleUser, rollout.RoleTool} {
			if t.limits.joinsUserTo(role) {
				a.Description.JoinsUserTo = append(a.Description.JoinsUserTo, role)
			}
		}
	}
	return a
}

// Prepare renders a whole conversation.
func (c *Chat) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if err := c.takesPictures(messages); err != nil {
		return policy.Prompt{}, err
	}
	ids, err := c.renderer.Prompt(messages, tools)
	if err != nil {
		return policy.Prompt{}, err
	}
	tokens, err := c.appendRendered(rollout.Tokens{}, ids, messages)
	if err != nil {
		return policy.Prompt{}, err
	}
	return policy.Prompt{Tokens: tokens, Covers: len(messages)}, nil
}

// Continue returns the prompt after prev: the ids of prev and those of the new messages.
func (c *Chat) Continue(prev *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	sampled := prev.Sampled()
	if len(sampled) == 0 || prev.Covers < 1 || prev.Covers > len(all) {
		return policy.Prompt{}, fmt.Errorf("continue a turn of %d sampled ids that covers %d of %d messages: it must have ids and cover its own reply",
			len(sampled), prev.Covers, len(all))
	}
	if err := c.takesPictures(all[prev.Covers:]); err != nil {
		return policy.Prompt{}, err
	}
	memory := bridgeIDs.Get().(*[]rollout.TokenID)
	defer bridgeIDs.Put(memory)
	b, err := c.bridge(memory, Gap{Last: sampled[len(sampled)-1], Messages: all, Covered: prev.Covers, Tools: tools})
	if err != nil {
		return policy.Prompt{}, err
	}
	if b.Rewrites {
		c.rewrites.Add(1)
		switch c.history {
		case Fail:
			return policy.Prompt{}, &policy.TemplateError{Err: fmt.Errorf("continue after message %d: %w; set history to keep or fork", prev.Covers-1, policy.ErrRewritten)}
		case Fork:
			p, err := c.Prepare(all, tools)
			p.Rewrote = true
			return p, err
		}
	}
	tokens, err := c.appendRendered(prev.Context, b.IDs, all[prev.Covers:])
	if err != nil {
		return policy.Prompt{}, err
	}
	return policy.Prompt{Tokens: tokens, Covers: len(all)}, nil
}

// appendAlways is Continue with the history [Keep]. It counts no rewrite.
func (c *Chat) appendAlways(prev *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	keeping := *c
	keeping.history = Keep
	keeping.rewrites = new(atomic.Int64)
	return keeping.Continue(prev, all, tools)
}

// isContinue reports whether next is [Chat.Continue] itself.
func (c *Chat) isContinue(next func(*rollout.Turn, []rollout.Message, []rollout.ToolSchema) (policy.Prompt, error)) bool {
	return reflect.ValueOf(next).Pointer() == reflect.ValueOf(c.Continue).Pointer()
}

// bridgeIDs has lists for the ids of a bridge, which are copied into the prompt.
var bridgeIDs = sync.Pool{New: func() any { return new([]rollout.TokenID) }}

// bridge asks the renderer. The ids of the result may be in memory.
func (c *Chat) bridge(memory *[]rollout.TokenID, g Gap) (Bridge, error) {
	t, ok := c.renderer.(*Template)
	if !ok {
		return c.renderer.Bridge(g)
	}
	b, err := t.bridgeInto(*memory, g)
	*memory = b.IDs
	return b, err
}

// TemplateFile returns the file of the chat template in the model's folder, such as
// chat_template.jinja. It is empty if the folder has none and the built-in ChatML is
// used.
func (c *Chat) TemplateFile() string { return c.from }

// Decode returns the text of ids, and the offset at which each id ends.
func (c *Chat) Decode(ids []rollout.TokenID) (string, []int) { return decode(c.tokenizer, ids) }

// Text returns the text of ids without special tokens.
func (c *Chat) Text(ids []rollout.TokenID) string { return decodeVisible(c.tokenizer, ids) }

// Sample returns the last message, a reply, as the chat template writes it; see
// [Template.Sample].
func (c *Chat) Sample(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Written, error) {
	w, ok := c.renderer.(sampler)
	if !ok {
		return policy.Written{}, errors.New("there is no chat template here that shows how the model writes its calls: name a parser with `parser:`")
	}
	return w.Sample(messages, tools)
}

// Knows reports whether a marker is an added token or is in the text of the chat
// template.
func (c *Chat) Knows(marker string) bool {
	w, ok := c.renderer.(sampler)
	return ok && w.Knows(marker)
}

// Reasoning returns the markers before and after the model's reasoning; see
// [Template.Reasoning].
func (c *Chat) Reasoning() (open, closing string, err error) {
	if t, ok := c.renderer.(*Template); ok {
		return t.Reasoning()
	}
	return "", "", nil
}

// Writes reports whether a marker is in the text of the chat template.
func (c *Chat) Writes(marker string) bool {
	t, ok := c.renderer.(*Template)
	return ok && t.Writes(marker)
}

// Limits returns sentences that say what the chat template refuses, and what focus does
// about it.
func (c *Chat) Limits() []string {
	if t, ok := c.renderer.(*Template); ok {
		return t.Limits()
	}
	return nil
}

// PlainTools reports whether tool calls and results are written as text. This is so if
// the chat template cannot write them, or if the options say so.
func (c *Chat) PlainTools() bool {
	t, ok := c.renderer.(*Template)
	return ok && t.asText()
}

// DescribesCalls reports whether focus describes the form of a tool call to the model; see
// [ToolsAsText].
func (c *Chat) DescribesCalls() bool {
	t, ok := c.renderer.(*Template)
	return ok && t.tooling == ToolsAsText
}

// sampler is a renderer that has the text of its template.
type sampler interface {
	Sample(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Written, error)
	Knows(marker string) bool
}

// Encode returns the ids of plain text, as Hugging Face encodes it.
func (c *Chat) Encode(text string) []rollout.TokenID {
	return c.tokenizer.EncodeSpans(nil, text, nil)
}

// StopIDs returns the ids that end an assistant turn.
func (c *Chat) StopIDs() []rollout.TokenID { return c.renderer.StopIDs() }

// TokenizerHash and TemplateHash identify the tokenizer and the template that make the
// prompts.
func (c *Chat) TokenizerHash() string { return c.tokenizer.Hash() }
func (c *Chat) TemplateHash() string  { return c.renderer.Hash() }

// Rewrites returns how often the template has rewritten the history.
func (c *Chat) Rewrites() int64 { return c.rewrites.Load() }
