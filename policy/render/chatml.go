package render

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"focus/policy"
	"focus/rollout"
)

// The markers of ChatML.
const (
	imStart = "<|im_start|>"
	imEnd   = "<|im_end|>"
	reply   = imStart + "assistant\n"
)

// ChatML is the ChatML template with tools and calls in the Hermes form:
//
//	<|im_start|>system
//	{content}
//
//	# Tools
//	{"type": "function", "function": {"name": …, "description": …, "parameters": …}}<|im_end|>
//	<|im_start|>user
//	{content}<|im_end|>
//	<|im_start|>assistant
//	{content}
//	<tool_call>
//	{"name": "calculator", "arguments": {"expression": "2*3"}}
//	</tool_call><|im_end|>
//	<|im_start|>tool
//	{content}<|im_end|>
//	<|im_start|>assistant
//
// Reasoning comes before the content of a reply, between think markers. JSON is written
// like Hugging Face's tojson writes it. The template never rewrites earlier messages.
type ChatML struct {
	enc   Encoder
	trust Trust
	stops []rollout.TokenID
	hash  string
	// mute leaves out reasoning, as the bundled template does.
	mute bool
	// tags is nil unless trust is [TaskTags]. task is set in the renderer of one task.
	tags *tagSet
	task taskTexts
}

// NewChatML returns the renderer for a tokenizer that has the markers of ChatML as added
// tokens. stops are further ids that end a turn.
func NewChatML(enc Encoder, trust Trust, stops ...rollout.TokenID) (*ChatML, error) {
	c := &ChatML{enc: enc, trust: trust}
	for _, token := range []string{imStart, imEnd} {
		id, ok := enc.ID(token)
		if ok {
			ids := enc.EncodeSpans(nil, token+"\n", nil)
			ok = len(ids) > 1 && ids[0] == id
		}
		if !ok {
			return nil, fmt.Errorf("chatml renderer: the tokenizer has no added token %s", token)
		}
		c.stops = append(c.stops[:0], id)
	}
	for _, id := range stops {
		if !slices.Contains(c.stops, id) {
			c.stops = append(c.stops, id)
		}
	}
	if v, ok := enc.(Vocabulary); ok && trust == TaskTags {
		start, _ := enc.ID(imStart)
		c.tags = newTagSet(v.Added(), append(c.StopIDs(), start))
	}
	return c, c.name()
}

// name sets the hash. It is made from a rendered conversation that has everything the
// template can render.
func (c *ChatML) name() error {
	d := &draft{trust: HFExact}
	tools := []rollout.ToolSchema{{Name: "f", Description: "d", Parameters: []byte(`{"a":1.0}`)}}
	calls := []rollout.ToolCall{{Name: "f", Arguments: []byte(`{"a":1}`)}, {Name: "f", Arguments: []byte(`{}`)}}
	for _, messages := range [][]rollout.Message{
		{rollout.User("u")},
		{rollout.System("s"), {Role: rollout.RoleAssistant, Content: "c", Reasoning: "r", ToolCalls: calls}, {Role: rollout.RoleTool, Content: "t"}},
		{{Role: rollout.RoleAssistant, ToolCalls: calls}},
	} {
		if err := c.whole(d, messages, tools); err != nil {
			return fmt.Errorf("chatml renderer: %w", err)
		}
	}
	sum := sha256.Sum256([]byte(d.text.String()))
	c.hash = hex.EncodeToString(sum[:])
	return nil
}

// StopIDs returns <|im_end|> and the stops given to [NewChatML].
func (c *ChatML) StopIDs() []rollout.TokenID { return slices.Clone(c.stops) }

// Hash identifies the template by what it renders.
func (c *ChatML) Hash() string { return c.hash }

// Prompt renders a whole conversation.
func (c *ChatML) Prompt(messages []rollout.Message, tools []rollout.ToolSchema) ([]rollout.TokenID, error) {
	d := &draft{enc: c.enc, trust: c.trust, task: c.task, tags: c.tags}
	if err := c.whole(d, messages, tools); err != nil {
		return nil, err
	}
	return d.done(), nil
}

func (c *ChatML) whole(d *draft, messages []rollout.Message, tools []rollout.ToolSchema) error {
	rest, err := c.opening(d, messages, tools)
	if err != nil {
		return err
	}
	for i, m := range rest {
		if err := c.message(d, m); err != nil {
			return fmt.Errorf("render message %d: %w", len(messages)-len(rest)+i, err)
		}
	}
	d.own(reply)
	return nil
}

// Sample returns the last message of a conversation, a reply, as ChatML writes it.
func (c *ChatML) Sample(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Written, error) {
	sent, reply := &draft{trust: HFExact}, &draft{trust: HFExact}
	if err := c.whole(sent, messages[:len(messages)-1], tools); err != nil {
		return policy.Written{}, err
	}
	err := c.written(reply, messages[len(messages)-1])
	return policy.Written{Prompt: sent.text.String(), Text: reply.text.String(), End: imEnd}, err
}

// Knows reports whether a marker is an added token or is written by ChatML.
func (c *ChatML) Knows(marker string) bool {
	_, ok := c.enc.ID(strings.TrimSpace(marker))
	return ok || slices.Contains([]string{"<tool_call>", "</tool_call>", "<think>", "</think>"}, marker)
}

// Bridge returns the ids after a sampled turn. Its text begins with the stop token, so
// that it is encoded like a part of the whole text.
func (c *ChatML) Bridge(g Gap) (Bridge, error) {
	d := &draft{enc: c.enc, trust: c.trust}
	d.splice(nil, slices.Contains(c.stops, g.Last))
	d.own(imEnd + "\n")
	for i, m := range g.Messages[g.Covered:] {
		if err := c.message(d, m); err != nil {
			return Bridge{}, fmt.Errorf("render message %d: %w", g.Covered+i, err)
		}
	}
	d.own(reply)
	return Bridge{IDs: d.done()}, nil
}

// opening writes the system turn with the tools, and returns the messages after it.
func (c *ChatML) opening(d *draft, messages []rollout.Message, tools []rollout.ToolSchema) ([]rollout.Message, error) {
	system := len(messages) > 0 && messages[0].Role == rollout.RoleSystem
	if !system && len(tools) == 0 {
		return messages, nil
	}
	d.own(imStart + "system\n")
	if system {
		d.content(&messages[0])
		messages = messages[1:]
	}
	if len(tools) > 0 {
		if system {
			d.own("\n\n")
		}
		d.own("# Tools")
	}
	for _, t := range tools {
		line, err := toolJSON(t)
		if err != nil {
			return nil, err
		}
		d.own("\n")
		d.foreign(line)
	}
	d.own(imEnd + "\n")
	return messages, nil
}

func (c *ChatML) message(d *draft, m rollout.Message) error {
	if m.Role != rollout.RoleAssistant {
		d.own(imStart)
		d.foreign(string(m.Role))
		d.own("\n")
		d.content(&m)
		d.own(imEnd + "\n")
		return nil
	}
	d.own(reply)
	if n := len(m.Sampled); n > 0 {
		d.splice(m.Sampled, slices.Contains(c.stops, m.Sampled[n-1]))
	} else if err := c.written(d, m); err != nil {
		return err
	}
	d.own(imEnd + "\n")
	return nil
}

// written renders an assistant message that was not sampled.
func (c *ChatML) written(d *draft, m rollout.Message) error {
	thought := m.Reasoning != "" && !c.mute
	if thought {
		d.own("<think>\n")
		d.foreign(m.Reasoning)
		d.own("\n</think>\n\n")
	}
	d.content(&m)
	before := thought || m.Content != ""
	for _, call := range m.ToolCalls {
		arguments, err := pythonJSON(call.Arguments)
		if err != nil {
			return fmt.Errorf("arguments of call to %s: %w", call.Name, err)
		}
		if before {
			d.own("\n")
		}
		before = true
		d.own("<tool_call>\n{\"name\": ")
		d.foreign(pythonString(call.Name))
		d.own(", \"arguments\": ")
		d.foreign(arguments)
		d.own("}\n</tool_call>")
	}
	return nil
}
