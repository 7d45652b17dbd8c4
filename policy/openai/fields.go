package openai

import (
	"encoding/json"
	"fmt"

	"focus/policy"
	"focus/rollout"
)

// roleFields is the role of a pseudo-message at the start of a prompt, which holds further fields of the API request as
// JSON.
const roleFields rollout.Role = "fields"

// withFields implements [policy.Abilities.WithVariables]. The fields are part of the prompt, so the log of
// replies tells requests apart by them.
func (p *Policy) withFields(fields map[string]json.RawMessage) (policy.Variant, error) {
	text, err := json.Marshal(fields)
	if err != nil {
		return policy.Variant{}, fmt.Errorf("write the fields of the request: %w", err)
	}
	head := p.words.appendMessages(rollout.Tokens{}, []rollout.Message{{Role: roleFields, Content: string(text)}})
	prepare := func(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
		prompt, err := p.Prepare(messages, tools)
		prompt.Tokens = head.AppendFrom(prompt.Tokens, 0)
		return prompt, err
	}
	return policy.Variant{Prepare: prepare, Continue: p.next, Template: native{p.words}}, nil
}
