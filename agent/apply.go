package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	contexts "focus/context"
	"focus/internal/base/sampled"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// apply parses a reply, sends the action to the environment and appends the
// turn.
func (a *Agent) apply(ctx context.Context, s *rollout.State, p policy.Prompt, t *rollout.Turn, ending contexts.Ending) error {
	parsed := a.parse(s, p, t, ending)
	t.Status, t.Attempts = parsed.Status, parsed.Attempts
	recorded := a.cfg.Context.RecordReply(*s, p, parsed.Message, a)
	t.Covers = recorded.Messages.Len()

	started := time.Now()
	done, err := a.cfg.Context.Apply(sampled.With(ctx, sampled.Of(t, parsed.Message)), recorded, parsed.Action, a, ending)
	if err != nil {
		return fmt.Errorf("apply turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
	}
	t.Timing.Apply = time.Since(started)
	t.Transition = done.Transition
	if t.Transition == nil {
		// The context manager handled the action itself.
		t.Transition = &rollout.Transition{Action: parsed.Action}
	}
	if t.Transition.Action == nil {
		tr := *t.Transition
		tr.Action = parsed.Action
		t.Transition = &tr
	}
	if err := checkRewards(t.Transition); err != nil {
		return fmt.Errorf("turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
	}
	*s = done.Rollout.WithTurn(t)
	if a.tooManyInvalid(s) {
		return a.end(ctx, s, rollout.StopParseFailures, nil)
	}
	markCut(s)
	return nil
}

// parse parses a reply. A segment is parsed together with the segments before
// it.
func (a *Agent) parse(s *rollout.State, p policy.Prompt, t *rollout.Turn, ending contexts.Ending) parser.Parsed {
	ids := t.Sampled()
	text, ends := a.can.Decode(ids)
	reply := parser.Reply{Tokens: ids, Text: text, Ends: ends, Finish: t.Finish, Matched: t.Matched, Tools: a.ToolsOf(s.Task)}
	start := p.Tokens.Len()
	// A parser of chunks needs the earlier segments only at the end of the reply.
	if p.Exact && (t.Finish == rollout.FinishStop || !slices.Contains(a.cfg.Parser.Abilities().Kinds, rollout.ActionTokenChunk)) {
		begun := s.Messages.At(s.Messages.Len() - 1).Whole()
		reply.Before = begun.Content
		start -= len(begun.Sampled)
	}
	var prefill []rollout.TokenID
	if p.Prefill > 0 {
		prefill = p.Tokens.From(start - p.Prefill)
		reply.Before, _ = a.can.Decode(prefill)
		start -= len(prefill)
	}
	sent := a.tail(p.Tokens.Truncate(start))
	reply.Thinking = parser.Thinks(a.cfg.Parser, sent)
	parsed := a.cfg.Parser.Parse(reply)
	if prefill != nil {
		// Later prompts need the whole reply.
		parsed.Message.Sampled = slices.Concat(prefill, ids)
		if parsed.Action.Kind() == rollout.ActionTokenChunk {
			parsed.Message.Content = reply.Before + parsed.Message.Content
		}
	}
	if chunk, ok := parsed.Action.(rollout.TokenChunk); ok && (chunk.Final || bool(ending)) && a.answers != nil {
		parsed.Action = a.finalChunk(chunk.Tokens, reply, sent)
	}
	return parsed
}

// tail returns the end of a prompt as text. It shows whether the template has opened a think block.
func (a *Agent) tail(prompt rollout.Tokens) string {
	text, _ := a.can.Decode(prompt.From(max(0, prompt.Len()-parser.PromptTail)))
	return text
}

// finalChunk returns the last segment of a reply, with the answer and the reasoning of all segments.
func (a *Agent) finalChunk(ids []rollout.TokenID, reply parser.Reply, sent string) rollout.TokenChunk {
	reply.Thinking = parser.Thinks(a.answers, sent)
	whole := a.answers.Parse(reply).Message
	return rollout.TokenChunk{Tokens: ids, Reply: whole.Content, Reasoning: whole.Reasoning, Final: true}
}

// tooManyInvalid reports whether the last MaxParseFailures replies were all
// invalid.
func (a *Agent) tooManyInvalid(s *rollout.State) bool {
	limit := a.cfg.MaxParseFailures
	if limit < 0 || s.Done() {
		return false
	}
	run := 0
	for t := range s.Backward() {
		if t.Tag != a.cfg.tag {
			continue
		}
		if t.Transition == nil || t.Transition.Action.Kind() != rollout.ActionInvalid {
			break
		}
		run++
	}
	return run >= limit
}
