package chatapi

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"strings"

	openai "github.com/sashabaranov/go-openai"
	"github.com/tidwall/gjson"

	"focus/internal/base/blame"
	"focus/internal/base/service"
	"focus/rollout"
)

// Request asks for the next message of a conversation.
type Request struct {
	Messages []rollout.Message
	Tools    []rollout.ToolSchema
	Sampling rollout.SamplingParams
	// PromptTokens is an estimate, for the rate limit.
	PromptTokens int
}

// Reply is what the model wrote. The arguments of its calls may be invalid JSON.
type Reply struct {
	Message rollout.Message
	// Cut says that the reply reached its limit of tokens.
	Cut bool
	// Model is the name in the reply, which is often more exact than the one that was asked for.
	Model string
}

// attemptInWindow asks again without a limit of tokens if the window is full. Servers also say that
// when the prompt fits but the limit does not, and only they know how long the prompt is. The rest
// of the window is then less than the limit.
func (c *Client) attemptInWindow(ctx context.Context, r Request) (Reply, error) {
	reply, first := c.attempt(ctx, r)
	if e, ok := errors.AsType[*Error](first); !ok || !e.Full {
		return reply, first
	}
	r.Sampling.MaxTokens = 0
	reply, err := c.attempt(ctx, r)
	if blame.Of(err) == blame.Refused {
		return reply, first // some APIs need a limit
	}
	return reply, err
}

func (c *Client) attempt(ctx context.Context, r Request) (Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	request := openai.ChatCompletionRequest{Model: c.Model, Messages: wireMessages(r.Messages)}
	x := &exchange{client: c, fields: c.fields(r)}
	response, err := x.api().CreateChatCompletion(ctx, request)
	if x.status == http.StatusBadRequest && x.fields["max_tokens"] != nil && bytes.Contains(x.body, []byte("max_completion_tokens' instead")) {
		c.completionTokens.Store(true)
		return c.attempt(ctx, r)
	}
	if err != nil || len(response.Choices) == 0 || !gjson.GetBytes(x.body, "choices.0.message").IsObject() {
		return Reply{}, x.failure(err)
	}
	choice := response.Choices[0]
	reply := Reply{Message: messageOf(choice.Message), Model: cmp.Or(response.Model, c.Model)}
	if text := gjson.GetBytes(x.body, "choices.0.message.reasoning").Str; text != "" && reply.Message.Reasoning == "" {
		reply.Message.Reasoning = text
		c.shortReasoning.Store(true)
	}
	unfinished := &Error{Status: x.status, Message: fmt.Sprintf("the server ended the reply with %s", service.Excerpt([]byte(choice.FinishReason)))}
	switch choice.FinishReason {
	case openai.FinishReasonLength, "model_length", "max_tokens":
		reply.Cut = true
	case openai.FinishReasonContentFilter:
		return Reply{}, blame.Mark(blame.Refused, unfinished)
	case "abort", "error", "insufficient_system_resource":
		return Reply{}, unfinished
	}
	return reply, nil
}

// fields returns what go-openai would leave out, such as temperature 0, or would refuse because
// of the model's name, which means nothing on another API.
func (c *Client) fields(r Request) map[string]any {
	sp, limit := r.Sampling, "max_tokens"
	if c.completionTokens.Load() {
		limit = "max_completion_tokens"
	}
	fields := map[string]any{"temperature": sp.Temperature, "top_p": sp.TopP, "seed": sp.Seed & math.MaxInt32}
	if sp.MaxTokens > 0 {
		fields[limit] = sp.MaxTokens
	}
	if sp.TopK > 0 {
		fields["top_k"] = sp.TopK
	}
	if sp.MinP > 0 {
		fields["min_p"] = sp.MinP
	}
	if len(r.Tools) > 0 {
		fields["tools"] = wireTools(r.Tools)
	}
	maps.Copy(fields, c.config.ExtraBody)
	return fields
}

func messageOf(m openai.ChatCompletionMessage) rollout.Message {
	out := rollout.Message{Role: rollout.RoleAssistant, Content: cmp.Or(m.Content, m.Refusal), Reasoning: m.ReasoningContent}
	for _, part := range m.MultiContent {
		out.Content += part.Text
	}
	for i, call := range m.ToolCalls {
		out.ToolCalls = append(out.ToolCalls, rollout.ToolCall{
			ID: cmp.Or(call.ID, fmt.Sprint("call_", i)), Name: call.Function.Name,
			Arguments: json.RawMessage(cmp.Or(strings.TrimSpace(call.Function.Arguments), "{}")),
		})
	}
	return out
}
