package agent

import (
	"fmt"
	"strings"

	"focus/policy"
	"focus/rollout"
)

// withPrefill appends the beginning of the reply to its prompt, as if the model had written it.
func (a *Agent) withPrefill(s *rollout.State, p policy.Prompt) (policy.Prompt, error) {
	if !a.can.ExactTokens || a.can.Encode == nil {
		return p, fmt.Errorf("tasks.prefill: %w", policy.ErrInexact)
	}
	ids := a.can.Encode(a.withoutRepeatedTag(s.Task.Prefill, p))
	if a.hasStopID(ids) {
		return p, &policy.TemplateError{Err: fmt.Errorf("%s: the begun reply has the token that ends a reply: remove it", s.Task.Origin)}
	}
	p.Tokens = p.Tokens.Append(ids...)
	p.Prefill = len(ids)
	return p, nil
}

// withoutRepeatedTag removes the tag that opens the reasoning from a prefill, if the template has already
// written it. After a prompt that ends with "<think>\n", the prefill "<think>\nFirst," becomes "First,".
func (a *Agent) withoutRepeatedTag(prefill string, p policy.Prompt) string {
	if a.can.Template == nil {
		return prefill
	}
	open, _, _ := a.can.Template.Reasoning()
	sent := a.tail(p.Tokens)
	rest, opens := strings.CutPrefix(prefill, open)
	if open == "" || !opens || !strings.HasSuffix(strings.TrimSpace(sent), open) {
		return prefill
	}
	blanks := sent[strings.LastIndex(sent, open)+len(open):]
	return strings.TrimPrefix(rest, blanks)
}
