package method

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	contexts "focus/context"
	"focus/internal/turn/content"
	"focus/rollout"
)

// This file runs the built-in managers that a manager in Python derives from, or calls.

// builtInCall is a call of `Summarize.compact` from Python.
type builtInCall struct {
	// Section is the JSON of the built-in manager's keys.
	Section string
	// Messages are c.messages if the user's code has edited them, and else nil. Count is their number in Python.
	Messages []item
	Count    int
}

// builtInAnswer is the result of a [builtInCall]. The new conversation has the first Head and the last Tail messages of
// the old one, and Messages between them.
type builtInAnswer struct {
	Head     int                `json:"head"`
	Messages []chatMessage[any] `json:"messages,omitempty"`
	Tail     int                `json:"tail"`
	// Replies are what the policy has sampled for the fold. Reasons say why its notes are unusable, if they are.
	Replies []answer `json:"replies,omitempty"`
	Reasons []string `json:"reasons,omitempty"`
	// Declined says that the manager has nothing to fold, so the conversation stays as it is.
	Declined bool `json:"declined,omitempty"`
}

// builtInFolds has what the built-in managers have returned during one call of a manager in Python.
type builtInFolds struct {
	// results has those that were made from the rollout's own conversation. notes has the new messages of all results.
	results []contexts.Result
	notes   []rollout.Message
	// failure is the last error about unusable notes, or nil.
	failure *contexts.IncompleteError
	// declined says that a built-in manager has declined to fold.
	declined bool
}

// withBase returns the manager that the job uses for a subclass of a built-in manager.
func (m *manager) withBase() (contexts.Manager, error) {
	base, err := m.build(m.defined.Extends)
	if err != nil {
		return nil, err
	}
	member := contexts.Members(base)[0]
	summarize, folds := member.Manager.(*contexts.Summarize)
	if !folds {
		// The other built-in managers do their work outside of `compact`, so they need only stand beside the subclass.
		return contexts.Combine(base, m)
	}
	m.base = summarize
	if m.Trigger == nil && !m.defined.HasTrigger {
		m.Trigger = summarize.Trigger
	}
	if member.NoStep {
		return contexts.WithoutStep(m), nil
	}
	return m, nil
}

// callBuiltIn lets a built-in manager fold the conversation, for the call at a line of the user's code. Its turns join
// those of the questions, whatever the user's code does with the result.
func (v *managerCall) callBuiltIn(ctx context.Context, qs *questions, call *builtInCall, line string) (builtInAnswer, error) {
	line += ": Summarize.compact"
	v.questions++
	switch {
	case v.input.Rehearsal && v.questions > rehearsedQuestions:
		return builtInAnswer{}, errRehearsed
	case v.questions-qs.inner > maxQuestions:
		return builtInAnswer{}, v.badValueAt(line, fmt.Errorf("one call may ask at most %d times: give its loop an end", maxQuestions))
	}
	built, err := v.build(call.Section)
	if err != nil {
		return builtInAnswer{}, v.badValueAt(line, err)
	}
	c, err := v.compactionForBuiltIn(qs, call.Messages)
	if err != nil {
		return builtInAnswer{}, v.badValueAt(line, err)
	}
	before := slices.Clone(c.Messages)
	res, err := v.foldBy(ctx, contexts.Members(built)[0].Manager.(*contexts.Summarize), c)
	bad, isUnusable := errors.AsType[*contexts.IncompleteError](err)
	switch {
	case isUnusable && !v.endsAtPictureToken(bad.Turns):
		v.builtIn.failure = bad
		return builtInAnswer{Replies: qs.takeTurns(bad.Turns), Reasons: bad.Reasons}, nil
	case errors.Is(err, contexts.ErrDeclined):
		v.builtIn.declined = true
		return builtInAnswer{Declined: true}, nil
	case isUnusable:
		qs.takeTurns(bad.Turns)
		return builtInAnswer{}, err // a sampled image token ends the rollout, so the user's code cannot catch this
	case err != nil:
		return builtInAnswer{}, err
	}
	if len(res.Data) > 0 { // the fold may have stored texts, which c.workspace must show
		v.c.Rollout = withData(v.c.Rollout, res.Data)
		v.workspaceUses++
	}
	v.builtIn.keep(res, call)
	span := changedSpan(before, res.Messages)
	if len(before) != call.Count {
		span = rollout.Span{End: len(before)} // results without their calls were dropped, so Python has other positions
	}
	tail := len(before) - span.End
	made := res.Messages[span.Start : len(res.Messages)-tail]
	return builtInAnswer{Head: span.Start, Messages: forPython(made), Tail: tail, Replies: qs.takeTurns(res.Turns)}, nil
}

// compactionForBuiltIn returns the argument of a built-in manager. edited replaces the conversation, unless it is nil.
func (v *managerCall) compactionForBuiltIn(qs *questions, edited []item) (*contexts.Compaction, error) {
	c := new(*v.c)
	c.Messages = slices.Clone(v.live())
	// As each question does, the fold gets a record of its own, with the tokens that the earlier ones have used. Their
	// penalties count towards its `penalty_cap`.
	c.Asked = &contexts.Asked{Spent: qs.Spent + sampledIDs(qs.Turns), Others: slices.Clip(qs.Turns)}
	if qs.HasActed {
		c.State = qs.Env
		c.Workspace = qs.Workspace
	}
	if qs.taken > 0 {
		// Seeds come from the name of the branch. With the same name, a retry would get the same notes.
		c.Rollout.Branch += fmt.Sprintf("/after-%d", qs.taken)
	}
	if edited == nil {
		return c, nil
	}
	given, err := v.resolve(edited)
	if err != nil {
		return nil, err
	}
	c.Messages = given.messages
	// A fold in place continues the ids of the last turn, so it would not see the edits. It gets no room for that.
	c.MaxSequence = 1
	return c, nil
}

// foldBy runs a built-in manager's fold. In the check at the start, it checks the manager and makes up the notes.
func (v *managerCall) foldBy(ctx context.Context, m *contexts.Summarize, c *contexts.Compaction) (contexts.Result, error) {
	switch {
	case c.OpenIDs != nil:
		return contexts.Result{}, contexts.ErrDeclined // it folds only between replies
	case v.input.Rehearsal:
		made := contexts.Result{Messages: append(slices.Clip(c.Seed), rollout.Message{Role: rollout.RoleUser, Content: madeUp, Summary: true})}
		made.Turns = []*rollout.Turn{{Reply: new(rollout.Assistant(madeUp))}}
		return made, m.Abilities().Rehearse(ctx, c.Rollout, c.Agent)
	}
	return m.Compact(ctx, *c)
}

// takeTurns appends the turns of a built-in manager to those of the questions, and returns them as Python gets them.
func (qs *questions) takeTurns(turns []*rollout.Turn) (replies []answer) {
	for _, t := range turns {
		reply := answer{Text: t.Reply.Content, Reasoning: t.Reply.Reasoning, Stop: rollout.StopAnswered, Logprobs: packedLogprobs([]*rollout.Turn{t})}
		reply.Calls = forPython([]rollout.Message{*t.Reply})[0].ToolCalls
		if t.Finish == rollout.FinishLength {
			reply.Truncated = true
			reply.Stop = qs.limitOf(t)
		}
		replies = append(replies, reply)
	}
	if !qs.input.Rehearsal { // a made-up turn has no ids that a later question could continue
		qs.Turns = append(qs.Turns, turns...)
		qs.taken += len(turns)
	}
	return replies
}

func (v *managerCall) endsAtPictureToken(turns []*rollout.Turn) bool {
	return slices.ContainsFunc(turns, func(t *rollout.Turn) bool {
		ids := t.Sampled()
		return len(ids) > 0 && slices.Contains(v.c.Agent.Abilities().PictureIDs, ids[len(ids)-1])
	})
}

// keep stores a result. One that was made from edited messages needs the checks of any other result from Python.
func (b *builtInFolds) keep(res contexts.Result, call *builtInCall) {
	if call.Messages == nil {
		b.results = append(b.results, res)
	}
	for _, m := range res.Messages {
		if m.Summary && m.Content != "" {
			b.notes = append(b.notes, m)
		}
	}
}

// sameInPython reports whether Python cannot tell two messages apart. Notes can end inside a character, which Python
// gets as another one.
func sameInPython(a, b rollout.Message) bool { return content.Same(a, b) || textKey(a) == textKey(b) }

// resultWith returns the built-in manager's result that has these messages, or nil.
func (b *builtInFolds) resultWith(messages []rollout.Message) *contexts.Result {
	for i, res := range slices.Backward(b.results) {
		if slices.EqualFunc(res.Messages, messages, sameInPython) {
			return &b.results[i]
		}
	}
	return nil
}

// isNotes reports whether a message has the notes of a built-in manager, perhaps with more text. Its role does not
// tell, because guided notes are the result of a tool.
func (b *builtInFolds) isNotes(m rollout.Message) bool {
	return slices.ContainsFunc(b.notes, func(made rollout.Message) bool {
		return made.Role == m.Role && (sameInPython(made, m) || strings.Contains(m.Content, made.Content))
	})
}
