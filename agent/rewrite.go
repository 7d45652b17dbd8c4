package agent

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/internal/turn/content"
	"focus/internal/turn/foldnotes"
	"focus/internal/turn/pairing"
	"focus/policy"
	"focus/rollout"
)

// unnamedEffect is the [rollout.Rewrite].Effect of a context manager or a tool that gives its rewrite no name.
const unnamedEffect = "rewritten"

// completeResult fills in what a context manager may leave out of its result, and repairs tool results that have lost
// their calls. It refuses nothing, because a manager with a fault that [CheckResult] names can work with some models.
func (st *step) completeResult(m *compactor, asked *contexts.Asked, res *contexts.Result) {
	s := st.state
	res.Turns = st.turnsOfFold(m, asked, res.Turns)
	if res.State == nil || asked.HasActed {
		res.State = s.Env
	}
	res.Replaced = cmp.Or(res.Replaced, rollout.Span{End: s.Messages.Len()})
	if res.Unchanged || !pairing.HasStrayResult(res.Messages) {
		return
	}
	// Tool results without calls are repaired only if the old conversation had none. If the environment itself gives
	// such results, they look the same as results whose calls the manager has removed.
	if live := s.Messages.AppendTo(nil); !pairing.HasStrayResult(live) {
		res.Messages, _ = pairing.WithoutStrayResults(res.Messages, slices.Concat(s.Seed, live))
	}
}

// ErrBadResult says that a context manager has returned a conversation with which a rollout should not go on.
var ErrBadResult = errors.New("bad result of a context manager")

// badResult is an [ErrBadResult] with its own text. It does not unwrap to an error of the chat template, because the
// model would get the blame for such an error.
type badResult struct{ error }

func (badResult) Is(target error) bool { return target == ErrBadResult }

// emptyResultError is the [ErrBadResult] of a result without messages. The model would go on without its task. It is
// permanent, because a retry would end in the same way.
type emptyResultError struct{}

func (emptyResultError) Error() string {
	return "the result of the context manager has no Messages, so the task would be lost: begin them with Compaction.Seed, or set Unchanged to change nothing"
}

func (emptyResultError) Is(target error) bool { return target == ErrBadResult }

func (emptyResultError) Cause() string { return "context_bad_result" }

func (emptyResultError) Temporary() bool { return false }

// CheckResult returns the result of a compaction without the tool results whose calls it has removed, as the agent
// will apply it. An error that is [ErrBadResult] names what else is wrong:
//
//   - it has no messages, which the agent refuses too;
//   - a call has lost its results, or a reply that the manager has written is followed by the result of another one;
//   - OpenIDs has a token that would end the reply;
//   - the chat template refuses the conversation, now or after the next reply.
//
// A manager in Python always fails with this error. A manager in Go can call CheckResult before it returns, or in a test.
func CheckResult(c *contexts.Compaction, res contexts.Result) (contexts.Result, error) {
	if res.Unchanged {
		return res, nil
	}
	if len(res.Messages) == 0 {
		return res, emptyResultError{}
	}
	can := c.Agent.Abilities()
	for _, id := range slices.Concat(can.StopIDs, can.PictureIDs) {
		if slices.Contains(res.OpenIDs, id) {
			return res, badResult{fmt.Errorf("message %d has the token %d in its `ids`, which would end the reply", len(res.Messages), id)}
		}
	}
	live := c.Live().From(0)
	messages, err := pairing.Check(res.Messages, slices.Concat(c.Seed, live))
	if err != nil {
		return res, badResult{err}
	}
	res.Messages = messages
	if slices.EqualFunc(messages, live, content.Same) {
		// The conversation is unchanged, so the manager is not to blame if the chat template refuses it.
		return res, nil
	}
	err = renderAhead(c, messages)
	if _, refused := errors.AsType[*policy.TemplateError](err); refused {
		err = badResult{fmt.Errorf("the chat template refuses this conversation: %w", err)}
	}
	return res, err
}

// renderAhead returns the error that the chat template will have for a conversation, also if it comes only after the
// next reply.
func renderAhead(c *contexts.Compaction, messages []rollout.Message) error {
	last := messages[len(messages)-1]
	messages = slices.Clip(messages)
	for _, call := range last.ToolCalls {
		messages = append(messages, rollout.ToolResult(call, "Done."))
	}
	p := c.Agent.Policy()
	_, err := p.Prepare(messages, c.Tools)
	if err == nil && last.ToolCalls == nil && last.Role != rollout.RoleUser && last.Role != rollout.RoleTool {
		_, err = p.Prepare(append(messages, rollout.Assistant("Yes."), rollout.User("Go on.")), c.Tools)
	}
	return err
}

// rewrite replaces the rollout's conversation by the result of a context manager, and records the fold's
// turns and its effect.
func (st *step) rewrite(m *compactor, res *contexts.Result) (err error) {
	s := st.state
	rewrite := st.rewriteOf(m, res)
	state := res.State
	if m.can.Relieve != nil {
		state, err = m.can.Relieve(state)
		if err != nil {
			return fmt.Errorf("relieve task %s, branch %q: %w", s.Task.ID, s.Branch, err)
		}
	}
	turns := folds(s, res.Turns, res.Replaced, true)
	st.appendFold(m, turns)
	s.Env = state
	s.CompactedAt = s.Len()
	messages := withoutEditedIDs(res.Messages, s, s.ContextVersion)
	if st.open {
		if res.OpenIDs == nil {
			res.OpenIDs = shownIDs(s, st.reply.last)
		}
		st.keepAppended(res.OpenIDs)
		messages = append(messages, st.agent.unparsed(res.OpenIDs))
	}
	old := s.Messages
	*s = s.Rewritten(messages)
	st.markNotes(turns, res.Writes)
	prompt := st.recordRewrite(rewrite)
	st.noteKept(old)
	st.setAside(turns, prompt)
	return nil
}

// markNotes marks which turns of the latest fold have their text in the new conversation. It changes the turns in
// place, which is safe because no other branch has them yet.
func (st *step) markNotes(turns []*rollout.Turn, writes []contexts.Write) {
	if len(turns) == 0 {
		return
	}
	added := foldnotes.Added(st.state)
	for _, w := range writes {
		added = append(added, w.Text)
	}
	foldnotes.Mark(turns, added, st.agent.can.Decode)
}

// rewriteOf describes the result of a compaction, as far as that is known before it is applied.
func (st *step) rewriteOf(m *compactor, res *contexts.Result) rollout.Rewrite {
	a, s := st.agent, st.state
	r := rollout.Rewrite{Effect: res.Effect, Reason: string(st.reason), Manager: m.position, Before: st.prompt.Tokens.Len()}
	if m.can.TokenLimit != nil {
		r.TokenLimit = m.can.TokenLimit(a)
	}
	if n := len(res.Turns); n > 0 {
		r.Notes = true
		r.Cut = res.Turns[n-1].Finish == rollout.FinishLength
	}
	if a.mayReplay(s) {
		_, hasStore := s.Workspace.(env.Store)
		calledTool := func(t *rollout.Turn) bool {
			return t.Transition != nil && t.Transition.ToolCalls > 0 && t.Kind() != rollout.SubAgentAction
		}
		r.ChangedSession = !sameState(res.State, s.Env) || hasStore && slices.ContainsFunc(res.Turns, calledTool)
	}
	return r
}

// sameState compares two states of an environment. One with a function or a NaN is not deeply equal to itself, so
// a state that was only passed on is known by its identity.
func sameState(a, b any) bool {
	return reflect.ValueOf(a) == reflect.ValueOf(b) || reflect.DeepEqual(a, b)
}

// recordRewrite appends the record of the latest rewrite to the state, with the length of the new context. It returns
// the new prompt.
func (st *step) recordRewrite(r rollout.Rewrite) rollout.Tokens {
	s := st.state
	after := st.agent.newStep(s, ordinaryReply)
	// An error of the chat template is ignored here, because the next turn reports it.
	_ = after.prepare()
	r.After = after.prompt.Tokens.Len()
	r.At = len(s.Given) + s.Len()
	r.Effect = cmp.Or(r.Effect, unnamedEffect)
	s.Rewrites = s.Rewrites.Append(r)
	return after.prompt.Tokens
}
