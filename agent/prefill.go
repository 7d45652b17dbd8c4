package agent

import (
	"fmt"
	"strings"

	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// withPrefill appends the task's prefill to a prompt, as if the model had begun its reply with that text.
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

// answerOpening returns what stands between a prompt and the first word of a reply without reasoning. That is an empty
// think block for Qwen3, and the header of the final channel for gpt-oss.
func (a *Agent) answerOpening(p policy.Prompt) (opening string) {
	const word = "Zanzibar"
	if a.can.Template != nil {
		w, err := a.can.Template.Sample([]rollout.Message{rollout.User("Where?"), rollout.Assistant(word)}, nil)
		if before, _, found := strings.Cut(w.Text, word); err == nil && found {
			opening = before
		}
	}
	// Some templates open the reasoning in the prompt, and leave it out of a finished reply.
	reader := a.wholeParser()
	if closing := reader.Abilities().Reasoning.Close; parser.Thinks(reader, a.promptTail(p.Tokens)) && !strings.Contains(opening, closing) {
		return "\n" + closing + "\n\n" + opening
	}
	return opening
}

// withoutRepeatedTag removes the tag that opens the reasoning from a prefill, if the template has already
// written it. After a prompt that ends with "<think>\n", the prefill "<think>\nFirst," becomes "First,".
func (a *Agent) withoutRepeatedTag(prefill string, p policy.Prompt) string {
	if a.can.Template == nil {
		return prefill
	}
	open, _, _ := a.can.Template.Reasoning()
	sent := a.promptTail(p.Tokens)
	rest, opens := strings.CutPrefix(prefill, open)
	if open == "" || !opens || !strings.HasSuffix(strings.TrimSpace(sent), open) {
		return prefill
	}
	blanks := sent[strings.LastIndex(sent, open)+len(open):]
	return strings.TrimPrefix(rest, blanks)
}
