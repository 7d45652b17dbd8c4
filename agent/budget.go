package agent

import (
	"iter"
	"math"

	"focus/rollout"
)

// allowance is one limit, and how much of it is used. A limit of 0 is none.
type allowance struct{ limit, used int }

func (a allowance) left() int {
	if a.limit <= 0 {
		return math.MaxInt
	}
	return a.limit - a.used
}

// budget is what a rollout has left before its next request.
type budget struct {
	steps allowance
	// tokens counts the sampled ids of the rollout, and replyTokens those of its open reply.
	tokens, replyTokens allowance
	// window counts the ids of the prompt, and response those that its training sequence has after its first prompt.
	window, response allowance
	// maxTokens and finalAnswer are those of the [Config].
	maxTokens   int
	finalAnswer bool
	// unreserved lets notes use all tokens, as they could in a run of an earlier release.
	unreserved bool
}

// budgetAfter returns the budget of a rollout that has sampled so many ids.
func (c *Config) budgetAfter(spent int) budget {
	return budget{
		steps:       allowance{limit: c.MaxSteps},
		tokens:      allowance{limit: c.MaxRolloutTokens, used: c.spent + spent},
		replyTokens: allowance{limit: c.MaxReplyTokens},
		response:    allowance{limit: c.MaxResponseTokens},
		maxTokens:   c.MaxTokens,
		finalAnswer: *c.FinalAnswer,
		unreserved:  c.Legacy.NoReserveForReply,
	}
}

// budgetOf returns the budget of s without its next prompt. It walks the log only if it must.
func (c *Config) budgetOf(s *rollout.State) budget {
	b := c.budgetAfter(0)
	if c.MaxRolloutTokens > 0 {
		b.tokens.used += s.Generated()
	}
	turns := s.Len()
	if s.Compactions > 0 || c.tag != rollout.TagTask {
		turns = s.Tagged(c.tag)
	}
	b.steps.used = len(s.Given) + turns + s.Compactions - s.FreeSteps
	return b
}

// addPrompt counts the prompt with which the agent continues the earlier turns.
func (b *budget) addPrompt(a *Agent, prompt rollout.Tokens, earlier iter.Seq[*rollout.Turn]) {
	b.window = allowance{limit: a.can.Window, used: prompt.Len()}
	if b.response.limit == 0 {
		return
	}
	first := sequencePrompt(prompt, earlier, a.cfg.tag)
	if a.cfg.inPlace {
		first = sequencePrompt(first, a.cfg.before, rollout.TagTask)
	}
	b.response.used = prompt.Len() - first.Len()
}

// sequencePrompt returns the prompt of the training sequence that ids continue. It walks back through the turns
// with a tag that [rollout.Regions] will join with them. earlier may be nil.
func sequencePrompt(ids rollout.Tokens, earlier iter.Seq[*rollout.Turn], tag rollout.Tag) rollout.Tokens {
	if earlier == nil {
		return ids
	}
	for t := range earlier {
		if t.Tag == rollout.TagFold && (t.Unused() != "" || t.IsSideQuestion()) {
			continue // such notes have a row of their own, and end no other
		}
		if t.Tag != tag || !ids.HasPrefix(t.Context) {
			break
		}
		ids = t.Prefix()
	}
	return ids
}

// replies returns how many replies the steps still allow.
func (b *budget) replies() int {
	n := max(0, b.steps.left())
	if b.finalAnswer {
		n++
	}
	return n
}

// room returns how many more ids the reply may have. The policy itself ends a reply at the end of the window.
func (b *budget) room() int {
	return min(b.maxTokens, b.tokens.left(), b.replyTokens.left(), b.response.left())
}

// needOf returns how much of a limit a reply needs. maxTokens can be as much as that limit, so an eighth is enough.
func (b *budget) needOf(a allowance) int { return min(b.maxTokens, a.limit/8) }

// isTight reports whether a limit leaves less than a reply needs.
func (b *budget) isTight(a allowance) bool { return a.left() < b.needOf(a) }

// reserve returns how many of the rollout's tokens a fold must leave for the reply after it. If few are left, the
// notes and the reply share them.
func (b *budget) reserve() int {
	if b.tokens.limit <= 0 || b.unreserved {
		return 0
	}
	return max(1, min(b.needOf(b.tokens), b.tokens.left()/2))
}
