package gateway

import (
	"cmp"
	"slices"
	"strconv"
)

// This file decides which conversation the rewards read, and which agent each turn belongs to. All functions take the
// turns in the order of their requests.

// findMainTurn returns the last turn of the main conversation, which is the one that rewards read. It is nil if
// no reply is trained.
func findMainTurn(turns []*turn) *turn {
	// A reply that was lost or thrown away is never the program's answer. Of the trained replies, those with the
	// highest [mainChoice.rank] are the candidates.
	var candidates []*turn
	for _, t := range turns {
		switch {
		case !t.isTrained():
		case len(candidates) == 0 || t.mainRank > candidates[0].mainRank:
			candidates = []*turn{t}
		case t.mainRank == candidates[0].mainRank:
			candidates = append(candidates, t)
		}
	}
	if len(candidates) == 0 {
		return nil
	}
	// The agent that is asked last gives the answer: a main agent waits for its subagents, and the last stage of a
	// pipeline writes the result. All turns that were still open at the last request count as last, because
	// timing alone has ordered them.
	lastRequest := candidates[len(candidates)-1].requestedAt
	candidates = slices.DeleteFunc(candidates, func(t *turn) bool { return t.repliedAt < lastRequest })
	return slices.MaxFunc(candidates, compareParallelTurns)
}

// compareParallelTurns orders turns that were open at the same time. The greatest is the main one.
func compareParallelTurns(a, b *turn) int {
	return cmp.Or(
		// A program may ask for a title of the session beside its last turn. Such a request offers no tools.
		boolToInt(len(a.req.Tools) > 0)-boolToInt(len(b.req.Tools) > 0),
		// A request for a title also has fewer messages than the conversation that has done the work.
		a.Turn.Covers-b.Turn.Covers,
		// Of the choices of one request, most programs take the first.
		b.choice-a.choice,
		// Nothing tells the two turns apart, as in a vote. The reply id decides, because it does not depend on timing.
		cmp.Compare(a.id, b.id),
	)
}

// waitingCaller returns the turn that has called a subagent and still waits for its result, if the turn last belongs to
// that subagent. Otherwise it returns last.
//
// For example, the main agent calls the tool "task", and the limit of turns ends the program while the subagent works.
// The subagent was asked last, but its "I found the file" is no answer to the task.
func waitingCaller(turns []*turn, last *turn) *turn {
	start := last
	for start.before() != nil {
		start = start.before()
	}
	// If the program has gone on with one choice of a request, the tool calls of the other choices wait for no result.
	hasSuccessor := map[*turn]bool{}
	for _, t := range turns {
		if before := t.before(); before != nil {
			hasSuccessor[before.firstOfPrompt()] = true
		}
	}
	// The earliest turn with an open call is taken, because a subagent can have started a subagent of its own.
	for _, t := range turns {
		callIsOpen := t.hasCalls() && !hasSuccessor[t.firstOfPrompt()]
		canBeMain := t.isTrained() && !t.isFold && t.req.Agent == last.req.Agent && t.mainRank >= last.mainRank
		if callIsOpen && canBeMain && t.repliedAt < start.requestedAt {
			return t
		}
	}
	return last
}

// groupByAgent finds out which turns belong to one agent. It sets firstOfAgent, depth and contextVersion in each turn.
func groupByAgent(turns []*turn) {
	for _, t := range turns {
		t.firstOfAgent = t
		t.contextVersion = t.newRewrites(nil)
		// The choices for one prompt are replies of one agent.
		if first := t.firstOfPrompt(); first.firstOfAgent != nil {
			t.firstOfAgent = first.firstOfAgent
		}
		// A subagent can start with a copy of its caller's history. It is still another agent, because its headers give
		// it another name.
		before := t.before()
		if before == nil || before.firstOfAgent == nil || !t.hasSameHeaders(before) {
			continue
		}
		// A program may let a cheaper model write the summary of a conversation.
		if !t.req.SameAgent(&before.req) && !t.isFold && !before.isFold {
			continue
		}
		t.firstOfAgent = before.firstOfAgent
		t.depth = before.depth + 1
		t.contextVersion = before.contextVersion + t.newRewrites(before)
		if before.foldAccepted {
			t.contextVersion++
		}
	}
	// A first reply that the program threw away is no agent of its own. It belongs to the agent that asked again.
	for _, t := range slices.Backward(turns) {
		if !t.isTrained() && t.firstOfAgent == t && t.repeatedBy != nil && t.repeatedBy.firstOfAgent != nil {
			t.firstOfAgent = t.repeatedBy.firstOfAgent
		}
	}
}

// nameAgents gives each turn the name of its agent. The main agent has none. Another agent has the name from
// its header, a model name that the main agent does not use, or else a number. main may be nil.
func nameAgents(turns []*turn, main *turn) {
	numbers, highestOfParent := numberAgents(turns, main)
	for _, t := range turns {
		switch {
		case t.isReplayed():
			t.agent = t.Turn.Agent
		case main == nil || t.firstOfAgent == main.firstOfAgent:
			t.agent = ""
		case (t.isSubagent() || t.req.AgentHeader != "") && t.hasSameHeaders(main):
			// A program may name all its agents. Then each conversation under the name of main is the main agent's.
			t.agent = ""
		case t.firstOfAgent.isReplayed() && t.firstOfAgent.Turn.Agent != "":
			// A program may give its subagents random names. One that began in the parent keeps the name from there.
			t.agent = t.firstOfAgent.Turn.Agent
		case t.isSubagent():
			t.agent = t.req.Agent
		case t.firstOfAgent.hasOwnName(main):
			t.agent = t.firstOfAgent.req.Name()
		default:
			t.agent = strconv.Itoa(highestOfParent + numbers[t.firstOfAgent])
		}
	}
}

// hasOwnName reports whether the turn has the header X-Focus-Agent, or a model name that the main agent does not use.
// main may be nil.
func (t *turn) hasOwnName(main *turn) bool {
	return main != nil && (t.req.AgentHeader != "" || t.req.Name() != main.req.Name())
}

// hasSameHeaders reports whether the headers of two requests name the same agent, or none.
func (t *turn) hasSameHeaders(other *turn) bool {
	return t.req.Agent == other.req.Agent && t.req.AgentHeader == other.req.AgentHeader
}

// numberAgents numbers the subagents that have no name, from 1. The keys of the result are their first turns. It also
// returns the highest number among the replayed turns. A branch adds that to the new numbers, so that two agents never
// share one.
func numberAgents(turns []*turn, main *turn) (numbers map[*turn]int, highestOfParent int) {
	var firstTurns []*turn
	for _, t := range turns {
		switch {
		case t.isSubagent():
		case t.isReplayed():
			number, _ := strconv.Atoi(t.Turn.Agent) // 0 for the main agent
			highestOfParent = max(highestOfParent, number)
			// The main agent of the parent need not be that of the branch.
			if t.Turn.Agent == "" && t.firstOfAgent == t && main != nil && t != main.firstOfAgent && !t.hasOwnName(main) {
				firstTurns = append(firstTurns, t)
			}
		case t.firstOfAgent == t && !t.hasOwnName(main) && (main == nil || t != main.firstOfAgent):
			firstTurns = append(firstTurns, t)
		}
	}
	// Subagents that start together arrive in any order. Their ids come from their prompts, and are the same in each run.
	slices.SortFunc(firstTurns, func(a, b *turn) int { return cmp.Compare(a.id, b.id) })
	numbers = map[*turn]int{}
	for i, t := range firstTurns {
		numbers[t] = 1 + i
	}
	return numbers, highestOfParent
}
