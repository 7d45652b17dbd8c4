package agent

import (
	contexts "focus/context"
	"focus/rollout"
)

// This file decides what comes next in a rollout. It does no I/O, and reads only a situation. step.go does the rest.

// demand is the reply that the caller of a step wants.
type demand int

const (
	// byBudget is an ordinary reply while steps are left, and then the final answer.
	byBudget demand = iota
	ordinaryReply
	finalAnswer
)

// situation is all that [next] knows.
type situation struct {
	budget
	demand demand
	// begun says that the rollout has a turn, so that there is more to fold than the task.
	begun bool
	// open says that the agent holds segments of a reply. exact says that the prompt ends inside a reply, which is
	// also so after a chunk that the environment has got.
	open, exact bool
	// folded says that a manager has rewritten the context since the last turn of the task.
	folded bool
	// again says that the first candidate has asked for another call.
	again bool
	// refused says that the policy has found the prompt too long.
	refused bool
	// answerIgnored says that the environment does not score the final answer.
	answerIgnored bool
	// noFreeFold says that even a full context gets no fold without a step, as in a run of an earlier release.
	noFreeFold bool
	// candidates are the managers that may still act before this request, in order.
	candidates []candidate
}

// price says when a fold uses a step.
type price int

const (
	oneStep price = iota
	noStep
	// stepIfAsked is a step only if the fold has asked the policy, and the rollout can spare one.
	stepIfAsked
)

// foldRules say when a manager folds.
type foldRules struct {
	price price
	// inReply lets it act between two segments.
	inReply bool
	// whenTight and whenFull let it act without its trigger: if the prompt leaves little room, and if it leaves none.
	whenTight, whenFull bool
}

// candidate is a manager before one request.
type candidate struct {
	foldRules
	// notes is the limit of its notes. It is 0 if it writes none, or if nobody knows their length.
	notes int
	// lastLeft is the length of the prompt after its last rewrite, or 0.
	lastLeft int
	// passed says that its trigger has not fired, or that it has declined. passedFull is the same for a full context.
	passed, passedFull bool
}

// action is what a step does.
type action int

const (
	sample action = iota
	continueReply
	askForAnswer
	fold
	end
)

// decision is the result of [next].
type decision struct {
	action action
	// candidate is offered the fold. For [contexts.ReasonThreshold], its trigger must fire first.
	candidate int
	reason    contexts.Reason
	// full says that the rollout ends unless a manager makes room.
	full bool
	// stop is the reason of the end.
	stop rollout.StopReason
}

// next returns what the agent does now. The package comment has it as a table.
func next(at *situation) decision {
	if why := at.exhausted(); why != "" {
		return decision{action: end, stop: why}
	}
	if at.again {
		// No rule of a single fold applies, because a reply now would see only a part of what the manager reads.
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

// pass notes that the fold which next has offered has not taken place.
func (at *situation) pass(d decision) {
	c := &at.candidates[d.candidate]
	c.passedFull = c.passedFull || d.full
	c.passed = true
}

// exhausted returns the limit that allows no further reply, or "". It needs no prompt.
func (at *situation) exhausted() rollout.StopReason {
	switch {
	case at.demand == byBudget && at.replies() < 1:
		return rollout.StopMaxSteps
	case at.tokens.left() < 1:
		return rollout.StopMaxTokens
	}
	return ""
}

// wantsAnswer reports whether the next reply is the final answer.
func (at *situation) wantsAnswer() bool {
	return at.demand == finalAnswer || at.demand == byBudget && at.finalAnswer && at.steps.left() < 1
}

// dueReason returns why c is offered a fold before the prompt is sent, or "".
func (at *situation) dueReason(c *candidate) contexts.Reason {
	isAffordable := c.price != oneStep || at.canSpareStep()
	switch {
	case c.passed || !at.leavesReply(c):
		return ""
	case at.open && c.inReply && isAffordable:
		return contexts.ReasonThreshold
	case at.open || at.notesMustWait(c):
		return ""
	case c.whenTight && at.isTightFor(c):
		// An environment would take a cut reply for the answer, so waiting until no token is free is too late.
		return contexts.ReasonOverflow
	case !isAffordable, at.wantsAnswer() && c.price == oneStep:
		return "" // no step is left for it
	}
	return contexts.ReasonThreshold
}

// whenFull decides about a prompt that leaves no room at all.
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
		return decision{action: end, stop: rollout.StopMaxTokens} // a larger window would not help
	case at.folded && !at.open:
		return decision{action: end, stop: rollout.StopFoldStuck}
	}
	return decision{action: end, stop: rollout.StopContextFull}
}

// leavesReply reports whether a reply can follow a fold of c. Notes that no prompt ever has would be trained with a
// reward on which they had no effect.
func (at *situation) leavesReply(c *candidate) bool {
	hasTokens := c.notes == 0 || at.tokens.left() > at.reserve()
	takesLastStep := at.noFreeFold && c.price == oneStep && !at.canSpareStep()
	return hasTokens && !takesLastStep
}

// canSpareStep reports whether a reply that the environment can score follows if a fold takes a step. Otherwise a
// teacher, which switches the final answer on, would cost the model its last tool call. An open reply needs its own
// step: it was not asked for as the final answer.
func (at *situation) canSpareStep() bool {
	if at.answerIgnored && at.steps.left() == 1 {
		return false
	}
	return at.steps.left() > 1 || at.finalAnswer && !at.open
}

// costsStep reports whether a fold with so many turns uses a step.
func (at *situation) costsStep(p price, turns int) bool {
	if p == oneStep {
		// Only a full context, or a call of Compact, leads to a fold before the last step that can score.
		isBeforeLastStep := at.steps.left() == 1 && !at.canSpareStep()
		return at.noFreeFold || !isBeforeLastStep
	}
	return p == stepIfAsked && turns > 0 && at.steps.left() > 0 && at.canSpareStep()
}

// isEnvClosed reports whether the environment has had its last step. A sub-agent must not act in it before the final
// answer, because without that turn it would never have been asked.
func (at *situation) isEnvClosed() bool { return at.answerIgnored && at.wantsAnswer() }

// notesMustWait reports whether the notes of c could be cut for the sake of the reply after them. Their limit can be
// far above their length, and above the whole budget. So the first half of the budget always allows a fold.
func (at *situation) notesMustWait(c *candidate) bool {
	left := at.tokens.left()
	return left <= at.tokens.limit/2 && left-max(1, at.reserve()) < c.notes
}

// isTightFor reports whether a limit might cut the next reply, and c might prevent that.
func (at *situation) isTightFor(c *candidate) bool {
	if at.exact || !at.begun {
		return false
	}
	// If the task alone nearly fills the window, no fold changes that. Half of the room that the last one left is used first.
	hasGrown := at.window.used > (c.lastLeft+at.window.limit)/2
	return at.isTight(at.response) || at.isTight(at.window) && hasGrown
}
