package taskfile

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidwall/gjson"

	"focus/rollout"
)

// roles has the names that data sets give to the speakers, including the names in ShareGPT.
var roles = map[string]rollout.Role{
	"system": rollout.RoleSystem, "developer": rollout.RoleSystem,
	"user": rollout.RoleUser, "human": rollout.RoleUser,
	"assistant": rollout.RoleAssistant, "gpt": rollout.RoleAssistant, "chatgpt": rollout.RoleAssistant, "model": rollout.RoleAssistant,
	"tool": rollout.RoleTool, "observation": rollout.RoleTool,
}

// messages reads a list of messages. It can also have the items of OpenAI's Responses interface,
// in which the reasoning, the text and each call of one reply are entries of their own.
func (r *row) messages(items []gjson.Result) (out []rollout.Message, err error) {
	toolOfCall := map[string]string{}
	previous := ""
	for i, item := range items {
		item = unquoted(item)
		kind := item.Get("type").Str
		m, err := r.parseItem(kind, item)
		if err != nil {
			return nil, fmt.Errorf("[%d]: %w", i, err)
		}
		for _, call := range m.ToolCalls {
			toolOfCall[call.ID] = call.Name
		}
		if kind == "function_call_output" {
			// A function_call_output has only the id of its call, so look up the name of the tool.
			m.Name = toolOfCall[m.ToolCallID]
		}
		// The items reasoning, function_call, function_call are one reply with two calls. As three
		// messages, a chat template would write three turns of the assistant.
		sameReply := i > 0 && (kind == "function_call" || previous == "reasoning") && out[len(out)-1].Role == m.Role
		previous = kind
		if !sameReply {
			out = append(out, m)
			continue
		}
		last := &out[len(out)-1]
		last.Reasoning += m.Reasoning
		last.Content += m.Content
		last.ToolCalls = append(last.ToolCalls, m.ToolCalls...)
	}
	return out, nil
}

// parseItem reads one entry of a list of messages. kind is the value of its key "type".
func (r *row) parseItem(kind string, item gjson.Result) (m rollout.Message, err error) {
	m.Role = rollout.RoleAssistant
	switch {
	case item.Get("role").Str != "" && kind != "function_call" && kind != "function_call_output":
		return r.parseMessage(item)
	case kind == "function_call":
		m.ToolCalls, err = r.parseCalls(item)
	case item.Get("from").Str == "function_call": // the format of ShareGPT
		m.ToolCalls, err = r.parseCalls(unquoted(item.Get("value")))
	case kind == "reasoning":
		m.Reasoning, err = r.parts(item.Get("content"))
		if m.Reasoning == "" && err == nil {
			m.Reasoning, err = r.parts(item.Get("summary"))
		}
		if strings.Contains(m.Reasoning, fence) {
			return m, errors.New("the reasoning has an image")
		}
	case kind == "function_call_output":
		output := item.Get("output")
		m = rollout.Message{Role: rollout.RoleTool, ToolCallID: item.Get("call_id").Str, Content: output.String()}
		if output.IsArray() {
			m.Content, err = r.parts(output)
		}
	default:
		return r.parseMessage(item)
	}
	return m, err
}
