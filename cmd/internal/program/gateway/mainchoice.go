package gateway

import (
	"slices"
	"strings"
	"unicode"

	"focus/rollout"
)

// mainChoice ranks the conversations of a rollout as candidates for the main one, which rewards read. It also tells
// whether the choice is certain.
type mainChoice struct {
	// turns are in the order of their requests, and [groupByAgent] has grouped them.
	turns []*turn
	// wanted is the name of the main agent from the key player.main, or empty.
	wanted string
	// task is the text that shows that a request holds the task; see [taskText].
	task string
	// onTask has the first turn of each conversation that holds the task or offers tools.
	onTask map[*turn]bool
}

// taskText returns the last user message of a task, or an empty string.
func taskText(task rollout.Task) string {
	for _, m := range slices.Backward(task.Messages) {
		if m.Role == rollout.RoleUser {
			return strings.TrimSpace(m.Content)
		}
	}
	return ""
}

// newMainChoice returns the choice among these turns, and sets the mainRank of each.
func newMainChoice(turns []*turn, task, wanted string) *mainChoice {
	c := &mainChoice{turns: turns, task: task, wanted: wanted, onTask: map[*turn]bool{}}
	for _, t := range turns {
		if t.isTrained() && !c.onTask[t.firstOfAgent] && (len(t.req.Tools) > 0 || c.hasTask(t)) {
			c.onTask[t.firstOfAgent] = true
		}
	}
	for _, t := range turns {
		t.mainRank = c.rank(t)
	}
	return c
}

// rank says how well a turn fits as the end of the main conversation, whenever it was requested. Higher is better.
func (c *mainChoice) rank(t *turn) int {
	rank := 0
	// Each reason counts more than all that follow it.
	for _, reason := range []bool{
		// A summary is no answer. If a limit ends the program just after a compaction, rewards read the turn before.
		!t.isFold,
		t.req.Name() == c.wanted,
		// A subagent of Claude Code that is still at work after the final answer does not take its place.
		!t.isSubagent(),
		// "Write a title for this chat." is often the last request.
		!c.isSideRequest(t),
		// A user who sends X-Focus-Agent for only some agents names the helpers, such as a judge, and not the main
		// agent.
		t.req.AgentHeader == "",
	} {
		rank = 2*rank + boolToInt(reason)
	}
	return rank
}

// isSideRequest reports whether the conversation of a turn has neither the task nor tools, while another conversation
// has. A request for a title is an example.
func (c *mainChoice) isSideRequest(t *turn) bool {
	return len(c.onTask) > 0 && !c.onTask[t.firstOfAgent]
}

// hasTask reports whether a turn starts a conversation that holds the task.
func (c *mainChoice) hasTask(t *turn) bool {
	isStart := t.firstOfAgent == t || t.predecessor == nil
	return isStart && t.containsOrQuotes(c.task)
}

// isGivenTask reports whether the first request of a turn's agent has a user message that ends with the task. A judge
// gets the task too, but with more text behind it.
func (c *mainChoice) isGivenTask(t *turn) bool {
	return c.task != "" && t.firstOfAgent.hasMessage(func(m rollout.Message) bool {
		return m.Role == rollout.RoleUser && strings.HasSuffix(strings.TrimSpace(m.Content), c.task)
	})
}

// isUncertain reports whether the main conversation might be another one than the conversation that ends with the turn
// main.
func (c *mainChoice) isUncertain(main *turn) bool {
	// The agent that the job names took no turn, or its name is misspelled.
	if c.wanted != "" && main.req.Name() != c.wanted {
		return true
	}
	if main.endsVote() || c.wanted == "" && main.stepMayBeAnotherAgent() {
		return true
	}
	lateSideRequests := 0
	for _, t := range c.turns {
		ruledOut := t.isSubagent() || c.wanted != "" && t.req.Name() != c.wanted
		if ruledOut || t.firstOfAgent == main.firstOfAgent || !t.isTrained() || t.isFold {
			continue
		}
		if c.mayBeMain(t, main) {
			return true
		}
		lateSideRequests += boolToInt(c.isSideRequest(t) && t.req.AgentHeader == main.req.AgentHeader && t.requestedAt > main.repliedAt)
	}
	// One side request after the answer is taken for a title. Several may be further work, such as steps that do not
	// repeat the task.
	return lateSideRequests > 1
}

// endsVote reports whether the program also got a different reply to the same request. It may have taken that other
// reply, or the majority. A program that asks again after a reply that it cannot parse looks the same.
func (t *turn) endsVote() bool {
	return slices.ContainsFunc(t.lastMessage.turns, func(other *turn) bool {
		isEarlierStep := t.previousStep != nil && other.isTrained() && other.firstOfAgent == t.firstOfAgent && other.firstOfPrompt() != t.firstOfPrompt()
		isAlternative := other != t && other.delivered && !other.used && !isEarlierStep
		return isAlternative && other.req.SameAgent(&t.req) && other.reply.Text != t.reply.Text
	})
}

// stepMayBeAnotherAgent reports whether a turn that was taken for a step of an agent without history may in fact be a
// judge, or a request for a title.
func (t *turn) stepMayBeAnotherAgent() bool {
	before := t.previousStep
	switch {
	case before == nil:
		return false
	case t.req.AgentHeader != "":
		// The header X-Focus-Agent says that both steps belong to one agent. But a client may send that header with
		// each request, also with a request for a title.
		return !t.isLike(before) && t.systemText() != before.systemText()
	}
	// Similar texts are not enough: a judge's "TASK You said 42. Is that right?" is similar to "TASK". So a step that
	// repeats the last reply may be a judge too.
	return !t.isLike(before) || t.repeatsReply(before)
}

// mayBeMain reports whether the conversation of t may be the real main one.
func (c *mainChoice) mayBeMain(t, main *turn) bool {
	startedEarly := t.requestedAt < main.firstOfAgent.repliedAt
	switch {
	case t.req.AgentHeader != "" && main.req.AgentHeader == "":
		// The user may have named the solver, and not the judge that is shown its reply.
		return startedEarly && main.repeatsReply(t) || c.isGivenTask(t) && !c.isGivenTask(main)
	case c.isSideRequest(t) && !c.isSideRequest(main):
		return c.sideMayBeMain(t, main)
	case t.req.AgentHeader != "" && t.req.SameAgent(&main.req):
		// The last reply of a named agent counts. If its requests were parallel, as in a vote, none of them is the
		// last.
		return t.repliedAt > main.requestedAt && t.requestedAt < main.repliedAt
	case startedEarly:
		// A solver answers, and then a judge or the next stage of a pipeline is asked last.
		return true
	case t != t.firstOfAgent || c.startsInCallOf(main, t):
		// A subagent starts while its caller waits for the result of a call.
		return false
	}
	// The order solver, critic, solver looks like the order customer, assistant, customer. The main agent is the outer
	// one in the first case and the inner one in the second, and only the task tells which.
	return !c.isGivenTask(main) || c.isGivenTask(t)
}

// sideMayBeMain reports whether a request that has neither the task nor tools may be more than a side request.
func (c *mainChoice) sideMayBeMain(side, main *turn) bool {
	if side.requestedAt < main.repliedAt {
		// A solver got the task in other words, and a judge gets the task itself with the solver's reply.
		return main.repeatsReply(side) && !c.isGivenTask(main)
	}
	// The last stage of a pipeline gets only the result of the one before. So does a request for a summary of the answer.
	sameRole := side.systemText() != "" && side.systemText() == main.systemText()
	return sameRole || side.repeatsReply(main) || side.sharesWordWith(main.reply.Text)
}

// startsInCallOf reports whether the turn t was requested while the conversation of main waited for the result of a
// tool call.
func (c *mainChoice) startsInCallOf(main, t *turn) bool {
	for _, u := range slices.Backward(c.turns) {
		if u.firstOfAgent == main.firstOfAgent && u.isTrained() && u.repliedAt < t.requestedAt {
			return u.hasCalls()
		}
	}
	return false
}

// hasMessage reports whether a message of the request passes a test. Replies do not count.
func (t *turn) hasMessage(test func(rollout.Message) bool) bool {
	for n := t.lastMessage; n != nil; n = n.parent {
		if n.message.Role != rollout.RoleAssistant && test(n.message.Message) {
			return true
		}
	}
	return false
}

// mentions reports whether a message of the request contains a text.
func (t *turn) mentions(text string) bool {
	return t.hasMessage(func(m rollout.Message) bool { return strings.Contains(m.Content, text) })
}

// containsOrQuotes reports whether the request has a text that is not empty. The text may be indented or shortened
// there.
func (t *turn) containsOrQuotes(text string) bool {
	return text != "" && (t.mentions(text) || t.quotes(text))
}

// repeatsReply reports whether the request of t shows the reply of an earlier turn. A text that the earlier request
// had too, as a list of moves has "go up", need not come from the reply.
func (t *turn) repeatsReply(earlier *turn) bool {
	reply := strings.TrimSpace(earlier.reply.Text)
	return t.containsOrQuotes(reply) && !earlier.mentions(reply)
}

// shortestRareWord is the length in bytes below which a word without digits, such as "this", is in any text.
const shortestRareWord = 6

// sharesWordWith reports whether the last message of the request has a number or a long word that a text has too.
func (t *turn) sharesWordWith(text string) bool {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	rare := map[string]bool{}
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		rare[word] = len(word) >= shortestRareWord || strings.ContainsFunc(word, unicode.IsDigit)
	}
	return slices.ContainsFunc(strings.FieldsFunc(t.lastMessage.message.Content, isSeparator), func(word string) bool { return rare[word] })
}
