package contexts

import (
	"cmp"
	"fmt"

	"focus/policy"
	"focus/rollout"
)

// AppendOnly keeps the full conversation, tool results included, and never
// compacts. It is the agent's default.
type AppendOnly struct {
	Base
	// Continuation continues a reply that was cut by its token limit: the next request
	// begins with the same token ids. A reply can then have `agent.max_steps` times that limit.
	// Default false.
	Continuation bool `yaml:"continuation"`
}

// Abilities says that the manager never compacts. With Continuation, it cuts a reply only at the agent's limit, and
// refuses a policy that does not work with token ids.
func (m AppendOnly) Abilities() Abilities {
	can := m.keepingAbilities(is[AppendOnly])
	can.OnlyAppends = is[AppendOnly]
	can.Options = m
	if m.Continuation {
		can.Segmentation = &Segmentation{}
		can.CheckPolicy = bothChecks(can.CheckPolicy, checkExact)
	}
	return can
}

func checkExact(p policy.Policy) error {
	if !p.Abilities().ExactTokens {
		return fmt.Errorf("context: continue a reply, as segments and continuation do: %w; choose a token-id policy such as server or local", policy.ErrInexact)
	}
	return nil
}

// bothChecks returns a check that gives the first error of two checks.
func bothChecks(first, second func(policy.Policy) error) func(policy.Policy) error {
	return func(p policy.Policy) error { return cmp.Or(first(p), second(p)) }
}

// Prepare sends the ids of an unfinished reply, so that the model continues it. In all
// other cases it does what [Base] does.
func (m AppendOnly) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if prev := m.unfinished(rs); prev != nil {
		return policy.Prompt{Tokens: prev.Context, Covers: prev.Covers, Exact: true}, nil
	}
	return m.Base.Prepare(rs, a, tools)
}

// unfinished returns the turn whose reply is not finished yet, or nil. A stop token or a
// later message finishes a reply.
func (m AppendOnly) unfinished(rs rollout.State) *rollout.Turn {
	if !m.Continuation {
		return nil
	}
	prev := rs.Live()
	if prev == nil || prev.Finish == rollout.FinishStop || prev.Covers != rs.Messages.Len() {
		return nil
	}
	if prev.Transition != nil && !prev.LeavesReplyOpen() {
		return nil // the environment has got the cut reply as a whole one
	}
	return prev
}

// RecordReply adds a segment to the reply that it continues. Each segment holds only its
// own ids in memory. They are joined when the whole reply is read.
func (m AppendOnly) RecordReply(rs rollout.State, p policy.Prompt, reply rollout.Message, a Agent) rollout.State {
	if !p.Exact {
		return m.Base.RecordReply(rs, p, reply, a)
	}
	n := rs.Messages.Len() - 1
	earlier := rs.Messages.At(n)
	reply.Earlier = &earlier
	rs.Messages = rs.Messages.Truncate(n).Append(reply)
	return rs
}
