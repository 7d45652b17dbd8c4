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
	"time"

	openai "github.com/sashabaranov/go-openai"
	"github.com/tidwall/gjson"

	"focus/internal/client/service"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// Request asks for the next message of a conversation. Without Sampling.MaxTokens, the reply may be as long as the API
// allows.
type Request struct {
	Messages []rollout.Message
	Tools    []rollout.ToolSchema
	Sampling rollout.SamplingParams
	// Fields are further fields of the body, such as tool_choice. The job's extra_body goes before them.
	Fields map[string]json.RawMessage
	// PromptTokens is an estimate, for the rate limit.
	PromptTokens int

	// timeout replaces the time limit of an attempt, unless it is 0.
	timeout time.Duration
}

// Reply is what the model wrote. The arguments of its calls may be invalid JSON.
type Reply struct {
	Message rollout.Message
	// Cut says that the reply reached a limit of tokens. Full says that this was the model's window:
	// the API says so, or it counts clearly fewer tokens than were allowed.
	Cut, Full bool
	// Model is the name in the reply, which is often more exact than the one that was asked for.
	Model string

	// spent is the API's count of the sampled tokens, or 0.
	spent int
}

// Plain returns the text of the reply without its reasoning, code fences and bold marks.
func (r Reply) Plain() string {
	text := strings.TrimSpace(r.Message.Content)
	if strings.HasPrefix(text, "<think>") {
		_, text, _ = strings.Cut(text, "</think>")
	}
	return strings.TrimSpace(strings.NewReplacer("```json", "", "```", "", "**", "").Replace(text))
}

// attemptInWindow asks again without a limit of tokens if the window is full. Servers also say that
// when the prompt fits but the limit does not, and only they know how long the prompt is. The rest
// of the window is then less than the limit.
func (c *Client) attemptInWindow(ctx context.Context, r Request) (Reply, error) {
	reply, first := c.attempt(ctx, r)
	if e, ok := errors.AsType[*Error](first); !ok || !e.Full || e.overRate {
		return reply, first
	}
	r.Sampling.MaxTokens = 0
	reply, err := c.attempt(ctx, r)
	if blame.Of(err) == blame.Refused {
		return reply, first // some APIs need a limit
	}
	return reply, err
}

// blameRequest corrects the verdict of status 403, with which APIs also refuse single prompts. The
// key is good if the request of the probe still gets a reply.
func (c *Client) blameRequest(ctx context.Context, err error) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Status != http.StatusForbidden || blame.Of(err) != blame.Job || c.probe == nil {
		return err
	}
	if _, again := c.attempt(ctx, *c.probe); again != nil {
		return again
	}
	e.Message = promptRefused + strings.TrimPrefix(e.Message, keyRejected)
	return blame.Mark(blame.Refused, e)
}

func (c *Client) attempt(ctx context.Context, r Request) (Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.timeout, c.config.Timeout))
	defer cancel()
	fields := c.fields(r)
	request, err := json.Marshal(fields)
	if err != nil {
		// The bytes of a picture may be missing. The API is not gone, so waiting for it would not help.
		return Reply{}, blame.Mark(blame.Job, &Error{Message: "write the request: " + err.Error()})
	}
	x := c.send(ctx, http.MethodPost, "/chat/completions", request)
	if x.Status == http.StatusBadRequest && fields["max_tokens"] != nil && bytes.Contains(x.Text, []byte("max_completion_tokens' instead")) {
		c.completionTokens.Store(true)
		return c.attempt(ctx, r)
	}
	var response openai.ChatCompletionResponse
	if !x.ok() || json.NewDecoder(bytes.NewReader(x.Text)).Decode(&response) != nil || len(response.Choices) == 0 || x.innerStatus() != 0 {
		return Reply{}, x.failure()
	}
	choice := response.Choices[0]
	message := gjson.GetBytes(x.Text, "choices.0.message")
	reply := Reply{Message: messageOf(choice.Message), Model: cmp.Or(response.Model, c.Model)}
	if text := message.Get("reasoning").Str; text != "" && reply.Message.Reasoning == "" { // go-openai lacks this field
		reply.Message.Reasoning = text
		c.shortReasoning.Store(true)
	}
	used := response.Usage
	reply.spent = max(used.CompletionTokens, used.TotalTokens-used.PromptTokens) // some count reasoning only in the total
	unfinished := &Error{Status: x.Status, Message: fmt.Sprintf("the server ended the reply with %s", service.Excerpt([]byte(choice.FinishReason)))}
	// Gemini adds details, as in "content_filter: PROHIBITED_CONTENT", and can leave out the message.
	switch finish, _, _ := strings.Cut(strings.ToLower(string(choice.FinishReason)), ":"); finish {
	case "length", "model_length", "max_tokens", "model_context_window_exceeded":
		reply.Cut = true
		// Many APIs say "length" for both limits. A cut after 100 of 512 allowed tokens can only be the window.
		stoppedEarly := reply.spent > 0 && reply.spent < r.Sampling.MaxTokens*9/10
		reply.Full = strings.HasPrefix(finish, "model_") || r.Sampling.MaxTokens == 0 || stoppedEarly
	case "content_filter", "safety", "prohibited_content", "recitation", "blocklist", "spii", "sensitive", "guardrail_intervened":
		// The text is not the model's answer, so it must not be scored. Another attempt would meet the same filter.
		return Reply{}, blame.Mark(blame.Refused, unfinished)
	case "abort", "error", "insufficient_system_resource":
		// The server has failed, so the request is sent again.
		return Reply{}, unfinished
	case "function_call_filter", "malformed_function_call":
		// This is the model's own mistake, so it counts as a reply, also without a message.
	default:
		if !message.IsObject() {
			return Reply{}, x.failure()
		}
	}
	return reply, nil
}

// fields returns the body of a request. The request type of go-openai would leave out temperature 0.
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
	for name, value := range r.Fields {
		fields[name] = value
	}
	maps.Copy(fields, c.config.ExtraBody)
	maps.DeleteFunc(fields, func(_ string, v any) bool { return v == nil })
	fields["model"], fields["messages"] = c.Model, c.wireMessages(r.Messages)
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
