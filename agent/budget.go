package agent

import (
	"iter"
	"math"

	"focus/rollout"
)

// allowance is one limit of a rollout, and how much of it is used. A limit of 0 means no limit.
type allowance struct{ limit, used int }

func (a allowance) left() int {
	if a.limit <= 0 {
		return math.MaxInt
	}
	return a.limit - a.used
}

// budget has the steps and tokens that a rollout has left before its next request.
type budget struct {
	steps allowance
	// tokens limits the sampled ids of the whole rollout. replyTokens limits the sampled ids of the current reply, over
	// all its segments.
	tokens, replyTokens allowance
	// window counts the ids of the prompt against the context length. response counts the ids that the training
	// sequence has after its first prompt, against MaxResponseTokens.
	window, response allowance
	// maxTokens is the limit of one reply, and finalAnswer says that a final answer follows the last step. Both come
	// from the [Config].
	maxTokens   int
	finalAnswer bool
}

// budgetAfter returns the budget of a rollout that has already sampled spent ids. It counts no steps and no prompt.
func (c *Config) budgetAfter(spent int) budget {
	return budget{
		steps:       allowance{limit: c.MaxSteps},
		tokens:      allowance{limit: c.MaxRolloutTokens, used: c.spent + spent},
		replyTokens: allowance{limit: c.MaxReplyTokens},
		response:    allowance{limit: c.MaxResponseTokens},
		maxTokens:   c.MaxTokens,
		finalAnswer: *c.FinalAnswer,
	}
}

// budgetOf returns the budget that a rollout has left, without counting its next prompt.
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

// addPrompt counts the next prompt against the context length and against MaxResponseTokens. earlier walks the turns
// that the prompt continues.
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

// sequencePrompt returns the first prompt of the training sequence that ids continue. It walks back through the earlier
// turns with the tag, as long as [rollout.Regions] will put them into the same sequence. earlier may be nil.
func sequencePrompt(ids rollout.Tokens, earlier iter.Seq[*rollout.Turn], tag rollout.Tag) rollout.Tokens {
	if earlier == nil {
		return ids
	}
	for t := range earlier {
		if t.Tag == rollout.TagFold && (t.Unused() != "" || t.IsSideQuestion()) {
			// Untrained notes and side questions have a training sequence of their own, and do not end
			// the task's sequence.
			continue
		}
		if t.Tag != tag || !ids.HasPrefix(t.Context) {
			break
		}
		ids = t.Prefix()
	}
	return ids
}

// replies returns how many more replies the limit of steps allows, including the final answer.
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

// tokensForReply returns how many tokens of a limit should be free for one reply. That is the limit of a reply, but at most an
// eighth of the given limit, because a reply may be allowed to use all of it.
func (b *budget) tokensForReply(a allowance) int { return min(b.maxTokens, a.limit/8) }

// isTight reports whether a limit on tokens leaves less room than one reply needs; see [budget.tokensForReply].
func (b *budget) isTight(a allowance) bool { return a.left() < b.tokensForReply(a) }

// reserve returns how many of the rollout's tokens a fold must leave for the reply after it. If few are left, the
// notes and the reply share them.
func (b *budget) reserve() int {
	if b.tokens.limit <= 0 {
		return 0
	}
	return max(1, min(b.tokensForReply(b.tokens), b.tokens.left()/2))
}
