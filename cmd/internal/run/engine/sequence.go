package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/internal/outline"
	"focus/policy"
	"focus/rollout"
)

// sequencer writes an episode as one sequence of ids: the one that a loop would have that only appends, as those
// of verl and TRL do. It takes what the prompts have, and renders the rest.
type sequencer struct {
	policy  policy.Policy
	can     policy.Abilities
	tools   func(rollout.Task) []rollout.ToolSchema
	manager ManagerTrace
}

// ManagerTrace is what a context manager leaves in prompts besides its rewrites.
type ManagerTrace struct {
	// Edits says that a prompt may differ from the episode, so that only the sampled ids can be taken over.
	Edits bool
	// Tools is the number of its own tools, which stand behind those of a task.
	Tools int
}

// of returns the ids of the prompt of a conversation, and those from its first reply to its last.
func (q *sequencer) of(task rollout.Task, e rollout.Episode) (prompt, ids []rollout.TokenID, err error) {
	q, err = q.forTask(task)
	if err != nil {
		return nil, nil, err
	}
	prompt, err = q.prompt(task, e)
	if err != nil {
		return nil, nil, fmt.Errorf("render the prompt for the rewards: %w", err)
	}
	var messages []rollout.Message
	var pieces [][]rollout.TokenID
	// covered counts the messages up to the reply. from is where the ids begin that its context has, and pieces lacks.
	covered := len(e.Prompt)
	from := e.Replies[0].Turns[0].PrefixLen
	for i, r := range e.Replies[:len(e.Replies)-1] {
		next := e.Replies[i+1]
		last := r.Turns[len(r.Turns)-1].Unbroken()
		covered += len(r.Before)
		if r.Extended {
			// The context of the next reply has this one at the same place.
			continue
		}
		covered++
		// The prompts of a sub-agent have more than its calls.
		if q.manager.Edits || last.Kind() == rollout.SubAgentAction || next.Turns[0].Kind() == rollout.SubAgentAction || !next.Turns[0].Prefix().HasPrefix(last.Context) {
			if messages == nil {
				messages = slices.Concat(e.Prompt, e.Completion())
			}
			gap, err := q.gap(task, last, messages[:covered+len(r.Observations)+len(next.Before)], covered)
			if err != nil {
				return nil, nil, fmt.Errorf("render the observations of reply %d for the rewards: %w", i, err)
			}
			pieces = append(pieces, idsFrom(last, from), gap)
			from = startOf(next)
		}
		covered += len(r.Observations)
	}
	turns := e.Replies[len(e.Replies)-1].Turns
	rest := idsFrom(turns[len(turns)-1].Unbroken(), from)
	if pieces == nil {
		return prompt, rest, nil // most rollouts are one sequence, which needs no copy
	}
	return prompt, slices.Concat(append(pieces, rest)...), nil
}

// forTask returns the sequencer that renders as the prompts of a task were.
func (q *sequencer) forTask(task rollout.Task) (*sequencer, error) {
	if q.can.ForTask == nil {
		return q, nil
	}
	p, err := q.can.ForTask(q.policy, task)
	if p == nil {
		return q, err
	}
	return &sequencer{policy: p, can: p.Abilities(), tools: q.tools, manager: q.manager}, nil
}

// idsFrom returns the context of a turn from a position on, and at least what it has sampled.
func idsFrom(t *rollout.Turn, from int) []rollout.TokenID {
	return t.Context.From(min(from, t.PrefixLen))
}

// startOf returns where a reply begins in its context, with its prefill.
func startOf(r rollout.Reply) int {
	end := r.Turns[len(r.Turns)-1].Unbroken().Context.Len()
	return max(0, min(r.Turns[0].PrefixLen, end-len(r.Sampled)))
}

// prompt returns the first prompt as it would be without a context manager.
func (q *sequencer) prompt(task rollout.Task, e rollout.Episode) ([]rollout.TokenID, error) {
	first := e.Replies[0]
	t := first.Turns[0]
	isUnchanged := !q.manager.Edits && t.ContextVersion == 0 || t.Conversation != nil
	if isUnchanged && t.Kind() != rollout.SubAgentAction {
		return t.Prefix().Slice(), nil
	}
	p, err := q.policy.Prepare(slices.Concat(e.Prompt, first.Before), q.toolsOf(task, t))
	prefill := t.Prefix().From(startOf(first))
	return append(p.Tokens.Slice(), prefill...), err
}

// gap returns the ids between the reply that last ends and the next one. The first covered messages end with that reply.
func (q *sequencer) gap(task rollout.Task, last *rollout.Turn, messages []rollout.Message, covered int) ([]rollout.TokenID, error) {
	render := q.can.Append
	if render == nil {
		render = q.can.Continue
	}
	if render == nil || outline.IsPlain(last) || len(last.Sampled()) == 0 {
		return q.plain(messages[covered:]), nil
	}
	// With pictures, a renderer reads all messages for each gap. That would take quadratic time for an agent that
	// keeps only its last screenshots.
	if covered > last.Covers && last.Context.HasPictures() {
		first := slices.IndexFunc(messages, func(m rollout.Message) bool { return m.Role == rollout.RoleAssistant })
		messages = slices.Concat(messages[:first], messages[covered-1:])
		covered = first + 1
	}
	before := *last
	before.Covers = covered
	p, err := render(&before, messages, q.toolsOf(task, last))
	// The model never saw these messages together, and a template may refuse them: for example, each step of
	// a program has a system message of its own. That must not cost the rollout its reward.
	_, refused := errors.AsType[*policy.TemplateError](err)
	if refused || err == nil && !p.Tokens.HasPrefix(last.Context) {
		return q.plain(messages[covered:]), nil
	}
	if err != nil {
		return nil, err
	}
	return p.Tokens.From(last.Context.Len()), nil
}

// plain returns the ids of messages without a chat template, each on lines of its own.
func (q *sequencer) plain(messages []rollout.Message) []rollout.TokenID {
	if q.can.Encode == nil {
		return nil
	}
	var text strings.Builder
	for _, m := range messages {
		text.WriteString("\n" + m.Content)
	}
	return q.can.Encode(text.String() + "\n")
}

func (q *sequencer) toolsOf(task rollout.Task, t *rollout.Turn) []rollout.ToolSchema {
	if t.Conversation != nil && t.Kind() != rollout.SubAgentAction {
		return t.Conversation.Tools
	}
	tools := q.tools(task)
	return tools[:max(0, len(tools)-q.manager.Tools)]
}
