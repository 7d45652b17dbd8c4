package agent

import (
	contexts "focus/context"
	"focus/rollout"
)

// This file decides what comes next in a rollout: a reply, a fold or the end. It does no I/O, and reads only a
// [situation]. step.go carries the decision out.

// replyKind is the kind of reply that the caller of a step wants: an ordinary one, the final answer, or whichever the
// budget allows.
type replyKind int

const (
	// byBudget asks for an ordinary reply while steps are left, and then for the final answer.
	byBudget replyKind = iota
	ordinaryReply
	finalAnswer
)

// situation has all facts about a rollout from which [next] decides whether to sample, to fold or to end.
type situation struct {
	budget
	wanted replyKind
	// begun says that the rollout has a turn, so that there is more to fold than the task.
	begun bool
	// open says that a reply is unfinished, and that the agent holds its segments back from the environment. exact says
	// that the prompt ends inside a reply. That is also true after a chunk that the environment has got.
	open, exact bool
	// folded says that a manager has rewritten the context since the last turn of the task.
	folded bool
	// again says that the first context manager among the candidates has asked to be called again.
	again bool
	// refused says that the policy has found the prompt too long.
	refused bool
	// answerIgnored says that the environment does not score the final answer.
	answerIgnored bool
	// candidates are the managers that may still act before this request, in order.
	candidates []candidate
}

// foldCost says whether a fold counts as a step against MaxSteps.
type foldCost int

const (
	oneStep foldCost = iota
	noStep
	// stepIfAsked means that a fold uses a step only if it has asked the policy, and the rollout can spare one.
	stepIfAsked
)

// foldRules say when a context manager may fold, and whether its fold uses a step.
type foldRules struct {
	cost foldCost
	// inReply lets the context manager fold between two segments of a reply.
	inReply bool
	// whenTight lets the context manager fold without its trigger if the prompt leaves little room for a reply.
	// whenFull lets it do so if the prompt leaves no room.
	whenTight, whenFull bool
}

// candidate is a context manager that may still fold before the next request.
type candidate struct {
	foldRules
	// notes is the token limit of the manager's notes. It is 0 if the manager writes none, or if their
	// limit is unknown.
	notes int
	// tokensAfterRewrite is the length of the prompt after the manager's last rewrite, or 0 if it has made none.
	tokensAfterRewrite int
	// passed says that the manager was offered a fold before this request and made none: its trigger did not fire, or
	// it declined. passedFull says that it has also declined to fold a full context.
	passed, passedFull bool
}

// action is what a step does next: sample, continue a reply, ask for the final answer, fold, or end the rollout.
type action int

const (
	sample action = iota
	continueReply
	askForAnswer
	fold
	end
)

// decision is the next action of a step, as [next] has chosen it, with the details of a fold or an end.
type decision struct {
	action action
	// candidate is the index of the context manager that is offered the fold. For [contexts.ReasonThreshold], its
	// trigger must fire first.
	candidate int
	reason    contexts.Reason
	// full says that the context is full, so the rollout ends unless a manager makes room.
	full bool
	// stop is the stop reason if the decision ends the rollout.
	stop rollout.StopReason
}

// next decides whether the agent samples, folds or ends the rollout. The package comment has the rules as a table.
func next(at *situation) decision {
	if why := at.exhausted(); why != "" {
		return decision{action: end, stop: why}
	}
	if at.again {
		// A manager that has asked for another call gets it, whatever the other rules for folds say. A reply in between
		// would see only a part of what the manager reads.
		return decision{action: fold, reason: contexts.ReasonAgain}
	}
	for i := range at.candidates {
		if why := at.dueReason(&at.candidates[i]); why != "" {
			return decision{action: fold, candidate: i, reason: why}
		}
	}
	switch {
	case at.refused || at.response.left() < 1:
		return at.whenFull()
	case at.open:
		return decision{action: continueReply}
	case at.wantsAnswer():
		return decision{action: askForAnswer}
	}
	return decision{action: sample}
}

// pass records that a context manager has not made the fold that it was offered, so that [next] does not
// offer it again.
func (at *situation) pass(d decision) {
	c := &at.candidates[d.candidate]
	c.passedFull = c.passedFull || d.full
	c.passed = true
}

// exhausted returns the limit of steps or tokens that allows no further reply, or "". It can be called before the
// prompt is rendered.
func (at *situation) exhausted() rollout.StopReason {
	switch {
	case at.wanted == byBudget && at.replies() < 1:
		return rollout.StopMaxSteps
	case at.tokens.left() < 1:
		return rollout.StopMaxTokens
	}
	return ""
}

// wantsAnswer reports whether the next reply is the final answer.
func (at *situation) wantsAnswer() bool {
	return at.wanted == finalAnswer || at.wanted == byBudget && at.finalAnswer && at.steps.left() < 1
}

// dueReason returns why a context manager is offered a fold before the prompt is sent, or "" if it is offered none.
func (at *situation) dueReason(c *candidate) contexts.Reason {
	isAffordable := c.cost != oneStep || at.canSpareStep()
	switch {
	case c.passed || !at.leavesReply(c):
		return ""
	case at.open && c.inReply && isAffordable:
		return contexts.ReasonThreshold
	case at.open || at.notesMustWait(c):
		return ""
	case c.whenTight && at.isTightFor(c):
		// The fold comes before the context is quite full. Otherwise the next reply could be truncated, and an
		// environment would take it for the answer.
		return contexts.ReasonOverflow
	case !isAffordable, at.wantsAnswer() && c.cost == oneStep:
		// No step is left for the fold.
		return ""
	}
	return contexts.ReasonThreshold
}

// whenFull decides what happens when the prompt leaves no room for a reply: a context manager folds, or
// the rollout ends.
func (at *situation) whenFull() decision {
	for i := range at.candidates {
		c := &at.candidates[i]
		acts := c.whenTight || c.whenFull && at.begun
		if acts && !c.passedFull && !at.open && at.leavesReply(c) {
			return decision{action: fold, candidate: i, reason: contexts.ReasonOverflow, full: true}
		}
	}
	switch {
	case at.response.left() < 1:
		// MaxResponseTokens is used up, so a longer context would not help.
		return decision{action: end, stop: rollout.StopMaxTokens}
	case at.folded && !at.open:
		return decision{action: end, stop: rollout.StopFoldStuck}
	}
	return decision{action: end, stop: rollout.StopContextFull}
}

// leavesReply reports whether the budget allows a reply after a context manager's fold. Notes that no prompt ever has
// would be trained with a reward on which they had no effect.
func (at *situation) leavesReply(c *candidate) bool {
	return c.notes == 0 || at.tokens.left() > at.reserve()
}

// canSpareStep reports whether a fold can use a step and still leave a reply that the environment scores. An ignored
// final answer is no such reply: a job with a teacher switches the final answer on, and that must not cost the model
// its last tool call. An unfinished reply needs its own step, because it was not asked for as the final answer.
func (at *situation) canSpareStep() bool {
	if at.answerIgnored && at.steps.left() == 1 {
		return false
	}
	return at.steps.left() > 1 || at.finalAnswer && !at.open
}

// costsStep reports whether a fold uses a step. turns is the number of replies that the fold has sampled.
func (at *situation) costsStep(p foldCost, turns int) bool {
	if p == oneStep {
		// A fold before the last step that can earn a reward is free. Only a full context, or a call of Compact, leads
		// to such a fold.
		isBeforeLastStep := at.steps.left() == 1 && !at.canSpareStep()
		return !isBeforeLastStep
	}
	return p == stepIfAsked && turns > 0 && at.steps.left() > 0 && at.canSpareStep()
}

// isEnvClosed reports whether the environment has had its last step. A sub-agent must not act in it before the final
// answer, because without that turn it would never have been asked.
func (at *situation) isEnvClosed() bool { return at.answerIgnored && at.wantsAnswer() }

// notesMustWait reports whether a fold must wait because its notes could be truncated to leave tokens for the next
// reply. The limit of notes can be far above their real length, and above the rollout's whole budget. So a fold is
// always allowed in the first half of the budget.
func (at *situation) notesMustWait(c *candidate) bool {
	left := at.tokens.left()
	return left <= at.tokens.limit/2 && left-max(1, at.reserve()) < c.notes
}

// isTightFor reports whether a limit might truncate the next reply, and a fold of this context manager
// might prevent that.
func (at *situation) isTightFor(c *candidate) bool {
	if at.exact || !at.begun {
		return false
	}
	// If the task alone nearly fills the context length, no fold changes that. So the rollout must use half of the room
	// that the last fold left, before the next fold is due.
	hasGrown := at.window.used > (c.tokensAfterRewrite+at.window.limit)/2
	return at.isTight(at.response) || at.isTight(at.window) && hasGrown
}
