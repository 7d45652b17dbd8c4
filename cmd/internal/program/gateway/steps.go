package gateway

import (
	"cmp"
	"slices"
	"strings"

	"focus/rollout"
)

// This file finds the agents that keep no history. Such an agent sends only its present observation, so each of
// its steps looks like a new conversation.

// before returns the previous turn of the same conversation, or nil. For an agent without history, that is its previous
// step.
func (t *turn) before() *turn { return cmp.Or(t.predecessor, t.previousStep) }

// fewestUnlikeSteps is the number of requests with one system prompt that count as the steps of one agent, even if
// their last messages are not similar. Two such requests can as well be a solver and its judge, with a system prompt
// that says little.
const fewestUnlikeSteps = 3

// linkSteps finds the agents that keep no history, and sets previousStep in their turns.
func linkSteps(turns []*turn, task string) {
	severalNames := slices.ContainsFunc(turns, func(t *turn) bool { return t.req.Name() != turns[0].req.Name() })
	turnsByName := map[string][]*turn{}
	for _, t := range turns {
		if t.isTrained() && !t.isFold && !t.isSubagent() && t == t.firstOfPrompt() {
			turnsByName[t.req.Name()] = append(turnsByName[t.req.Name()], t)
		}
	}
	for _, steps := range turnsByName {
		if !areSteps(steps) {
			continue
		}
		if endsWithSideRequest(steps, task) {
			steps = steps[:len(steps)-1]
		}
		systemTells := len(steps) >= fewestUnlikeSteps && !isPipeline(steps)
		// ends has the last step of each agent so far. A title between two steps is an agent of its own.
		var ends []*turn
		for _, t := range steps {
			named := severalNames || t.req.AgentHeader != ""
			i := slices.IndexFunc(ends, func(end *turn) bool {
				hasOwnRole := systemTells && t.systemText() != ""
				return sameToolNames(t, end) && (named || t.hasFormOf(end) && (hasOwnRole || t.isLike(end)))
			})
			if i < 0 {
				ends = append(ends, t)
				continue
			}
			for _, choice := range t.choicesOfPrompt() {
				choice.previousStep = ends[i]
			}
			ends[i] = t
		}
	}
}

// areSteps reports whether turns can be the steps of an agent without history: they were requested one after the other,
// and none builds on a reply. A program that keeps a history starts another conversation only on purpose, as for a
// subagent. Parallel requests have no order.
func areSteps(turns []*turn) bool {
	for i, t := range turns {
		if t.predecessor != nil || i > 0 && t.requestedAt < turns[i-1].repliedAt {
			return false
		}
	}
	return true
}

// endsWithSideRequest reports whether the last of several requests with one name seems to be a side request, such as
// one for a title. It must be the only one without the task, have no tools, and be unlike the request before. The name
// does not tell, because a client sends it with each request.
func endsWithSideRequest(turns []*turn, task string) bool {
	earlier, last := turns[:len(turns)-1], turns[len(turns)-1]
	lacksTask := func(t *turn) bool { return !t.containsOrQuotes(task) }
	return len(earlier) > 0 && len(last.req.Tools) == 0 && lacksTask(last) &&
		!slices.ContainsFunc(earlier, lacksTask) && !last.isLike(earlier[len(earlier)-1])
}

// isPipeline reports whether any request quotes the reply before it, as the stages of a pipeline do. Such stages are
// different agents, although they can share a system prompt.
func isPipeline(turns []*turn) bool {
	for i := 1; i < len(turns); i++ {
		if turns[i].quotes(turns[i-1].reply.Text) {
			return true
		}
	}
	return false
}

// hasFormOf reports whether two requests have the same system prompt and equally many messages.
func (t *turn) hasFormOf(other *turn) bool {
	return t.systemText() == other.systemText() && t.lastMessage.depth() == other.lastMessage.depth()
}

// isLike reports whether the last messages of two requests seem to come from one template, as "You are in the hall."
// and "You are in the cellar." do: their common beginning and end are at least half of the longer one.
func (t *turn) isLike(other *turn) bool {
	a, b := t.lastMessage.message.Content, other.lastMessage.message.Content
	shorter := min(len(a), len(b))
	start, end := 0, 0
	for start < shorter && a[start] == b[start] {
		start++
	}
	for start+end < shorter && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	return 2*(start+end) >= max(len(a), len(b))
}

// systemText returns the system prompt of the request, or an empty string.
func (t *turn) systemText() string {
	if first := t.lastMessage.modelHistory.At(0); first.Role == rollout.RoleSystem {
		return strings.TrimSpace(first.Content)
	}
	return ""
}

func sameToolNames(a, b *turn) bool {
	return slices.EqualFunc(a.req.Tools, b.req.Tools, func(x, y rollout.ToolSchema) bool { return x.Name == y.Name })
}
