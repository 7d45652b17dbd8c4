package agent

import (
	"fmt"
	"slices"

	"focus/internal/turn/content"
	"focus/policy"
	"focus/rollout"
)

// prepare renders the next prompt of the step, finds the part of the reply that exists already, and
// counts both in the budget.
func (st *step) prepare() (err error) {
	st.agent, err = st.agent.readingCalls(st.state)
	if err != nil {
		return err
	}
	a, s := st.agent, st.stateToAnswer()
	if st.open {
		st.reply = heldReply(s, a.heldSegment(s))
		st.prompt, err = st.promptInReply()
	} else {
		st.prompt, err = a.render(s)
		st.reply = replyIn(&st.prompt, s)
		st.appendPendingText()
	}
	st.exact = st.prompt.Exact
	st.replyTokens.used = st.reply.sampled
	st.addPrompt(a, st.prompt.Tokens, s.Backward())
	return err
}

// stateToAnswer returns the state that the next reply answers: the rollout, followed by the messages of a hint and the
// request for a final answer. These messages join the rollout only with their reply, so no rollout ends with an
// instruction that the policy never saw.
func (st *step) stateToAnswer() *rollout.State {
	if st.open {
		return st.state
	}
	before := st.agent.pendingTextOf(st.state).say
	if st.wantsAnswer() {
		before = append(slices.Clip(before), rollout.User(st.agent.cfg.FinalInstruction))
	}
	if len(before) == 0 {
		return st.state
	}
	return new(st.state.WithMessages(before...))
}

// render asks the context manager for the next prompt, and appends the task's prefill before the first reply.
func (a *Agent) render(s *rollout.State) (policy.Prompt, error) {
	if s.Len() == 0 && s.Given != nil {
		// The given turns count as sampled ones here, so that the prompt continues their exact ids.
		s = new(s.WithTurn(s.Given...))
	}
	p, err := a.cfg.Context.Prepare(*s, a, a.toolsIn(s))
	if err == nil && a.can.CheckPictures == nil && !p.Tokens.HasPictures() {
		err = refusePictures(s)
	}
	// Only the first reply to the task has a prefill.
	if err == nil && s.Task.Prefill != "" && a.cfg.tag == rollout.TagTask && s.Tagged(rollout.TagTask) == 0 {
		p, err = a.withPrefill(s, p)
	}
	if err != nil {
		return p, fmt.Errorf("prepare turn %d of task %s, branch %q: %w", s.Len(), s.Task.ID, s.Branch, err)
	}
	return p, nil
}

// promptInReply returns the prompt for the next segment of an unfinished reply.
func (st *step) promptInReply() (policy.Prompt, error) {
	s, last := st.state, st.reply.last
	if last.ContextVersion == s.ContextVersion {
		return policy.Prompt{Tokens: appendedAfter(s, last).applyTo(last.Context), Covers: last.Covers, Exact: true}, nil
	}
	p, err := st.agent.render(withoutLastMessage(s))
	return policy.Prompt{Tokens: p.Tokens.Append(shownIDs(s, last)...), Covers: s.Messages.Len(), Exact: true}, err
}

func withoutLastMessage(s *rollout.State) *rollout.State {
	s = new(*s)
	s.Messages = s.Messages.Truncate(s.Messages.Len() - 1)
	return s
}

// oversized reports whether the first prompt of a task is far longer than the context length. It avoids tokenizing the
// whole text, because megabytes would take seconds for each rollout.
func (st *step) oversized() bool {
	a, s := st.agent, st.state
	if st.begun || a.cfg.tag != rollout.TagTask {
		return false
	}
	return content.ExceedsTokens(s.Messages.AppendTo(nil), a.can.Window, func(messages []rollout.Message) int {
		short := *s
		short.Messages = rollout.List[rollout.Message]{}.Append(messages...)
		// An error is ignored here, because rendering the whole prompt reports it later.
		p, _ := a.cfg.Context.Prepare(short, a, a.toolsIn(s))
		return p.Tokens.Len()
	})
}
