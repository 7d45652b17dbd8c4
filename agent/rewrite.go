package agent

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	contexts "focus/context"
	"focus/env"
	"focus/internal/foldnotes"
	"focus/internal/giventext"
	"focus/rollout"
)

// unnamedEffect is that of a manager or a tool that names none.
const unnamedEffect = "rewritten"

// rewrite gives the rollout the conversation that m has made.
func (st *step) rewrite(m *compactor, res *contexts.Result) (err error) {
	s := st.state
	rewrite := st.rewriteOf(m, res)
	state := res.State
	if m.relieve != nil {
		state, err = m.relieve(state)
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
	*s = s.Rewritten(messages)
	writes, _ := res.Data[giventext.WritesKey].([]giventext.Write)
	st.markNotes(turns, writes)
	prompt := st.recordRewrite(rewrite)
	st.setAside(turns, prompt)
	return nil
}

// markNotes marks the turns of the fold that has just rewritten the conversation. No other branch has them yet.
func (st *step) markNotes(turns []*rollout.Turn, writes []giventext.Write) {
	if len(turns) == 0 || st.agent.cfg.Legacy.NotesAreLastReply {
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
	r := rollout.Rewrite{Effect: res.Effect, Manager: m.position, Before: st.prompt.Tokens.Len()}
	if m.tokenLimit != nil {
		r.TokenLimit = m.tokenLimit(a)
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

// recordRewrite completes r, by which the state has just been rewritten, and appends it. It returns the new prompt.
func (st *step) recordRewrite(r rollout.Rewrite) rollout.Tokens {
	s := st.state
	after := st.agent.newStep(s, ordinaryReply)
	_ = after.prepare() // the next turn reports an error
	r.After = after.prompt.Tokens.Len()
	r.At = len(s.Given) + s.Len()
	r.Effect = cmp.Or(r.Effect, unnamedEffect)
	s.Rewrites = s.Rewrites.Append(r)
	return after.prompt.Tokens
}
