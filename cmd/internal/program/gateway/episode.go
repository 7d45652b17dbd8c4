package gateway

import (
	"slices"

	"focus/rollout"
)

// This file stores in each turn its place in time and its thread. [rollout.State.Episode] cannot read these from the
// rollout, which lists the turns row by row. All functions take the turns in the order of their requests, after the
// turns have got their rows.

// placeInEpisode sets the fields Thread, Aside and Round of [rollout.Conversation] in the turns that the session has
// sampled.
func (c *mainChoice) placeInEpisode(main *turn) {
	starts := threadStarts(c.turns)
	aside := map[*turn]bool{}
	round, lastReplyAt := 0, 0
	for i, t := range c.turns {
		place := t.Turn.Conversation
		start := starts[t.firstOfAgent]
		if t == start && start != starts[main.firstOfAgent] {
			aside[start] = c.isAside(t, c.turns[i+1:], main)
		}
		if t.isReplayed() {
			round = max(round, place.Round)
			continue
		}
		place.Thread = start.thread()
		place.Aside = aside[start]
		if t.isSpareChoice(main) {
			place.Thread = -1 - t.row
			place.Aside = true
		}
		// A request that was sent before an earlier one had its reply is in the same round. A slow request for
		// a title must not join all turns that are taken meanwhile.
		if t.requestedAt > lastReplyAt {
			round++
		}
		place.Round = round
		if !place.Aside && t.isTrained() {
			lastReplyAt = max(lastReplyAt, t.repliedAt)
		}
	}
}

// thread returns the number under which the episode lists the conversation that this turn starts; see
// [rollout.Conversation].Thread.
func (t *turn) thread() int {
	if !t.isReplayed() {
		return 1 + t.row
	}
	if parents := t.Turn.Conversation.Thread; parents >= 0 {
		return parents
	}
	return 1 + t.row // the parent went on with another choice
}

// threadStarts maps the first turn of each agent to the turn at which the agent's episode begins. That is usually the
// same turn. It is an earlier turn if the program has thrown its history away, and goes on from the task.
func threadStarts(turns []*turn) map[*turn]*turn {
	lastOf := map[*turn]*turn{}
	for _, t := range turns {
		lastOf[t.firstOfAgent] = t
	}
	starts := map[*turn]*turn{}
	newest := map[[2]string]*turn{}
	for _, t := range turns {
		if !t.isTrained() {
			continue
		}
		agent := [2]string{t.req.Name(), t.req.Agent}
		before := newest[agent]
		newest[agent] = t
		if starts[t.firstOfAgent] != nil {
			continue
		}
		starts[t.firstOfAgent] = t
		hasEnded := before != nil && lastOf[before.firstOfAgent] == before && before.repliedAt < t.requestedAt
		if hasEnded && t.goesOnAfter(before, starts[before.firstOfAgent]) {
			starts[t.firstOfAgent] = starts[before.firstOfAgent]
		}
	}
	for first := range lastOf {
		if starts[first] == nil {
			starts[first] = first
		}
	}
	return starts
}

// goesOnAfter reports whether a turn continues the episode that runs from first to last, although its request holds no
// earlier reply as an assistant message.
func (t *turn) goesOnAfter(last, first *turn) bool {
	if t.appendsReplyAsText(last) {
		return true
	}
	// A program that repeats exactly its first request after a single reply takes a vote, and does not go on.
	saysMore := t.lastMessage.depth() > first.lastMessage.depth()
	return t.repeatsPromptOf(first) && (saysMore || last.isRestartedBy(t))
}

// repeatsPromptOf reports whether the turn's request begins with all messages of the request of first, and offers tools
// with the same names.
func (t *turn) repeatsPromptOf(first *turn) bool {
	prompt := first.lastMessage.modelHistory.From(0)
	request := t.lastMessage.modelHistory.From(0)
	return len(request) >= len(prompt) && sameToolNames(t, first) && slices.EqualFunc(request[:len(prompt)], prompt, rollout.Message.SameContent)
}

// isAside reports whether a turn starts the conversation of a subagent, or a side request such as one for a title. The
// author of a program often does not know of these conversations, and does not count them when the program names the
// turn of a mistake.
func (c *mainChoice) isAside(t *turn, later []*turn, main *turn) bool {
	switch {
	case t.isSubagent():
		return true
	case t.req.Name() != main.req.Name():
		return false
	case c.startsInCallOf(main, t):
		return true
	case len(later) > 0 && later[0].requestedAt > t.repliedAt && later[0].repeatsReply(t):
		// The next request shows this reply, so the conversation is a stage of a pipeline, such as a planner.
		return false
	}
	// A request for a title may quote the task, but it has none of the agent's tools.
	return c.isSideRequest(t) || len(t.req.Tools) == 0 && len(main.req.Tools) > 0
}

// isSpareChoice reports whether the turn is one of several choices of a request, and the conversation has another of
// them in its place.
func (t *turn) isSpareChoice(main *turn) bool {
	if t.used || t == main {
		return false
	}
	return t.isPassedOver() || slices.Contains(t.choicesOfPrompt(), main) || t != t.firstOfPrompt()
}
