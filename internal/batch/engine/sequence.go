package engine

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"focus/internal/turn/outline"
	"focus/policy"
	"focus/rollout"
)

// sequencer writes an episode as one sequence of ids, for the rewards. It is the sequence of an agent loop that only
// appends to its context, as in verl and TRL. It reuses the ids of the real prompts where it can, and renders the rest.
type sequencer struct {
	policy  policy.Policy
	can     policy.Abilities
	tools   func(rollout.Task) []rollout.ToolSchema
	manager ManagerTrace
}

// ManagerTrace says how a context manager makes prompts differ from the episode, apart from its rewrites.
type ManagerTrace struct {
	// Edits says that the manager may edit any prompt, so that only the sampled ids can be reused for the rewards.
	Edits bool
	// Tools is the number of the context manager's own tools. A prompt lists them after the tools of the task.
	Tools int
}

// of returns a conversation as ids: its first prompt, and everything from its first reply to its last.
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
	// covered counts the messages up to the current reply. from is the position in that reply's context of the first id
	// that pieces does not have yet.
	covered := len(e.Prompt)
	from := e.Replies[0].Turns[0].PrefixLen
	for i, r := range e.Replies[:len(e.Replies)-1] {
		next := e.Replies[i+1]
		last := r.Turns[len(r.Turns)-1].Unbroken()
		covered += len(r.Before)
		if r.Extended {
			// This reply was sent back as the prefill of the next one, so the next reply's context has it
			// at the same place.
			continue
		}
		covered++
		// The ids between two replies are rendered anew if the next prompt does not simply continue the episode. A
		// manager may have edited it, and the prompts of a sub-agent have more than its calls.
		if q.manager.Edits || last.Kind() == rollout.SubAgentAction || next.Turns[0].Kind() == rollout.SubAgentAction || !next.Turns[0].Prefix().HasPrefix(last.Context) {
			if messages == nil {
				messages = slices.Concat(e.Prompt, e.Completion())
			}
			gap, err := q.gap(q.toolsOf(task, e, last), last, messages[:covered+len(r.Observations)+len(next.Before)], covered)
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
		// Most rollouts are one unbroken sequence, which needs no copy.
		return prompt, rest, nil
	}
	return prompt, slices.Concat(append(pieces, rest)...), nil
}

// forTask returns a sequencer that renders with the chat template and the variables of one task.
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

// idsFrom returns the ids of a turn's context from a position on. The result always includes all ids that
// the turn has sampled.
func idsFrom(t *rollout.Turn, from int) []rollout.TokenID {
	return t.Context.From(min(from, t.PrefixLen))
}

// startOf returns the position in its context at which a reply begins, including its prefill.
func startOf(r rollout.Reply) int {
	end := r.Turns[len(r.Turns)-1].Unbroken().Context.Len()
	return max(0, min(r.Turns[0].PrefixLen, end-len(r.Sampled)))
}

// prompt returns the first prompt as it would be without a context manager.
func (q *sequencer) prompt(task rollout.Task, e rollout.Episode) ([]rollout.TokenID, error) {
	first := e.Replies[0]
	t := first.Turns[0]
	isUnchanged := !q.manager.Edits && t.ContextVersion == 0 || t.Conversation != nil && t.Conversation.Shown.Len() == 0
	if isUnchanged && t.Kind() != rollout.SubAgentAction {
		return t.Prefix().Slice(), nil
	}
	p, err := q.policy.Prepare(slices.Concat(e.Prompt, first.Before), q.toolsOf(task, e, t))
	prefill := t.Prefix().From(startOf(first))
	return append(p.Tokens.Slice(), prefill...), err
}

// gap renders the ids between two replies, such as the observations and the header of the next reply. last is the last
// turn of the first reply, and the first covered messages end with that reply.
func (q *sequencer) gap(tools []rollout.ToolSchema, last *rollout.Turn, messages []rollout.Message, covered int) ([]rollout.TokenID, error) {
	render := q.can.Append
	if render == nil {
		render = q.can.Continue
	}
	if render == nil || outline.IsPlain(last) || len(last.Sampled()) == 0 {
		return q.plain(messages[covered:]), nil
	}
	// The earlier turns are left out of a conversation with pictures, because a renderer then reads all messages for
	// each gap. That would take quadratic time for an agent that keeps only its last screenshots.
	if covered > last.Covers && last.Context.HasPictures() {
		first := slices.IndexFunc(messages, func(m rollout.Message) bool { return m.Role == rollout.RoleAssistant })
		messages = slices.Concat(messages[:first], messages[covered-1:])
		covered = first + 1
	}
	before := *last
	before.Covers = covered
	p, err := render(&before, messages, tools)
	// Messages that the template refuses are written as plain text, so that the rollout keeps its reward. The model
	// never saw them together: for example, each step of an agent program can have a system message of its own.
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

// toolsOf returns the tools of a turn without those of the context manager. The turn of a sub-agent gets those of the
// task's first turn.
func (q *sequencer) toolsOf(task rollout.Task, e rollout.Episode, t *rollout.Turn) []rollout.ToolSchema {
	if t.Kind() == rollout.SubAgentAction {
		t = &rollout.Turn{}
		if i := slices.IndexFunc(e.Replies, func(r rollout.Reply) bool { return r.Turns[0].Conversation == nil }); i >= 0 {
			t = e.Replies[i].Turns[0]
		}
	}
	if t.Conversation != nil {
		return t.Conversation.Tools
	}
	tools := t.ToolsOr(q.tools(task))
	return tools[:max(0, len(tools)-q.manager.Tools)]
}
