package agent

import (
	"slices"

	"focus/internal/turn/content"
	"focus/rollout"
)

// noteKept records in the last rewrite how much of the old conversation it has kept. That costs another rendering. So
// it is done only if the rewrite has freed nothing, and its trigger must know how long to wait.
func (st *step) noteKept(old rollout.List[rollout.Message]) {
	s := st.state
	last := s.Rewrites.Len() - 1
	r := s.Rewrites.At(last)
	if r.TokenLimit == 0 || !r.FreedNothing() || st.open {
		return
	}
	r.Kept, r.Lasting = st.measureKept(old, r.After)
	s.Rewrites = s.Rewrites.Truncate(last).Append(r)
}

// measureKept returns how many old messages a rewrite has kept, and how many tokens the new context has without them;
// see [rollout.Rewrite].Kept. tokens is the length of the whole new context.
func (st *step) measureKept(old rollout.List[rollout.Message], tokens int) (kept, lasting int) {
	s := st.state
	messages := s.Messages.AppendTo(nil)
	from, to := keptSpan(old.From(min(len(s.Seed), old.Len())), messages)
	for _, m := range messages[from:to] {
		if m.Role != rollout.RoleTool {
			kept++
		}
	}
	if kept == 0 {
		return 0, tokens
	}
	rest, err := st.agent.cfg.Policy.Prepare(slices.Delete(messages, from, to), st.agent.toolsIn(s))
	if err != nil {
		// The template refuses the context without the kept messages, so all its tokens count as lasting.
		return 0, tokens
	}
	return kept, rest.Tokens.Len()
}

// keptSpan returns where the new conversation has the last old messages word for word. Notes can stand before or
// after them.
func keptSpan(old, messages []rollout.Message) (from, to int) {
	if len(old) == 0 {
		return 0, 0
	}
	to = len(messages)
	for to > 0 && !content.Same(messages[to-1], old[len(old)-1]) {
		to--
	}
	from = to
	for _, m := range slices.Backward(old) {
		if from == 0 || m.Summary || !content.Same(messages[from-1], m) {
			break
		}
		from--
	}
	return from, to
}
