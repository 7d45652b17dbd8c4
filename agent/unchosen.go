package agent

import (
	"cmp"
	"slices"
	"sort"

	contexts "focus/context"
	"focus/rollout"
)

// This file has the limits that nobody has chosen. They must not decide a reward, so they are only safety limits.

// These sizes stand in for a limit that nobody has chosen, where something must be reserved or divided. They end nothing.
const (
	usualSteps       = 16
	usualReplyTokens = 512
)

// unchosenLimits says which limits of an agent come from no job, trainer, environment or context manager.
type unchosenLimits struct {
	steps bool
	// tokens says that a reply may use all the room in its context.
	tokens bool
}

// wholeWindow returns a limit of a reply that never ends it before the context length does.
func (a *Agent) wholeWindow() int { return cmp.Or(a.can.Window, rollout.AssumedWindow) }

// fillReplyLimit sets MaxTokens. ofManager is the context manager's limit, or 0.
func (a *Agent) fillReplyLimit(ofManager int) {
	c := &a.cfg
	if a.segments == nil && a.action == rollout.ActionTokenChunk {
		c.MaxTokens = cmp.Or(c.MaxTokens, ofManager, usualReplyTokens)
	}
	c.MaxTokens = cmp.Or(c.MaxTokens, ofManager, c.MaxReplyTokens)
	if c.MaxTokens == 0 {
		a.unchosen.tokens = true
		c.MaxTokens = max(a.wholeWindow(), a.longestInSegments())
	}
	for _, limit := range []int{ofManager, c.MaxReplyTokens} {
		if limit > 0 {
			c.MaxTokens = min(c.MaxTokens, limit)
		}
	}
	if a.unchosen.steps && a.segments == nil && a.action == rollout.ActionTokenChunk && c.MaxTokens > 0 {
		// Each chunk is a step, and 500 chunks of 8 tokens would end a reply long before its context does.
		c.MaxSteps += a.wholeWindow() / c.MaxTokens
	}
}

// usualBudget returns the budget of a rollout with usual sizes in place of the limits that nobody has chosen. A search
// reserves that much for an expansion. If it reserved the safety limits, no budget would pay for a single rollout.
func (a *Agent) usualBudget(s *rollout.State) budget {
	b := a.cfg.budgetOf(s)
	if a.unchosen.steps {
		b.steps.limit = min(b.steps.limit, max(usualSteps, b.steps.used+1))
	}
	if !a.unchosen.tokens {
		return b
	}
	usual := usualReplyTokens
	if a.segments != nil {
		usual = max(usual, min(b.steps.limit, usualSteps)*a.segments.Tokens)
	}
	b.maxTokens = min(b.maxTokens, usual)
	return b
}

// ChoosesReplyLimit reports whether the configuration or the context manager limits a reply. Otherwise a reply may use
// all the room in its context.
func (a *Agent) ChoosesReplyLimit() bool { return !a.unchosen.tokens }

// MaxSteps returns the limit of steps that is in force.
func (a *Agent) MaxSteps() int { return a.cfg.MaxSteps }

// stretchOf returns how far the replies of a fold or a question may go beyond their limit.
func (a *Agent) stretchOf(d *contexts.Derivation) contexts.Stretch {
	switch {
	case a.cfg.MaxRolloutTokens > 0:
		// Questions that run at once have each reserved their limit. Longer replies would exceed the rollout's budget.
		return contexts.NoStretch
	case d.Stretch == contexts.StretchReasoning && !a.can.ExactTokens:
		// A chat API can hide its reasoning, and cannot continue a reply.
		return contexts.StretchReply
	}
	return d.Stretch
}

// reasonsFreely reports whether the limit of the reply counts only the ids after its reasoning.
func (x *exchange) reasonsFreely() bool {
	q := x.agent.cfg.question
	return q != nil && q.reasonsFreely
}

// limitAfterReasoning returns the limit of a reply that reasons freely, given its ids so far.
func (x *exchange) limitAfterReasoning(s *stopSearch, ids []rollout.TokenID) int {
	reasoning := len(ids)
	text, ends := s.decode(slices.Concat(s.before, ids))
	if from, hasEnded := s.answerStart(text); hasEnded {
		reasoning = max(0, sort.SearchInts(ends, from+1)-len(s.before))
	}
	return min(reasoning+x.budget.maxTokens, x.budget.response.left(), max(x.budget.maxTokens, x.agent.wholeWindow()))
}
