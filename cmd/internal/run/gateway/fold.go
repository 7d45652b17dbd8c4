package gateway

import (
	"regexp"
	"slices"
	"strings"

	"focus/rollout"
)

// markFolds marks the turns that compact a conversation, and links each to the turns before and after it.
// So the conversations on both sides of a compaction are one agent. The turns are in the order of their requests.
func markFolds(turns []*turn) {
	for i, t := range turns {
		// Codex 0.177.3 says in a header that a request is a compaction. For other programs it must be inferred.
		declared := t.req.Compaction
		// The turn after a fold holds the word "summary", and the next request for one may quote it.
		followsFold := t.predecessor != nil && t.predecessor.foldAccepted
		if !declared && (followsFold || !t.mayBeSummary()) {
			continue
		}
		summarized := t.predecessor
		next := t.turnAfterSummary(turns[i+1:])
		if summarized == nil && i > 0 {
			// Some programs put the whole conversation into one message, so the request has no reply of ours.
			// Then the turn just before is the one that is summarized.
			previous := turns[i-1]
			goesOn := next != nil && (previous.isRestartedBy(next) || t.standsBefore(previous, next))
			if previous.hasSameHeaders(t) && (declared || goesOn) {
				summarized = previous
			}
		}
		// An inferred fold needs both sides. A planner whose plan opens the conversation of a worker has nothing
		// before it, and a final answer has nothing after it.
		if !declared && (summarized == nil || next == nil || !t.leadsBack(summarized, next)) {
			continue
		}
		t.isFold = true
		t.predecessor = summarized
		t.outcome = outcomeCompacted
		if next != nil {
			t.foldAccepted = true
			t.used = true
			for _, choice := range next.choicesOfPrompt() {
				choice.predecessor = t
				choice.outcome = outcomeCompacted
			}
		}
	}
}

// mayBeSummary reports whether t can be a compaction that the program has not declared. A summary answers an
// instruction and not the result of a tool, and its own conversation does not go on.
func (t *turn) mayBeSummary() bool {
	return t.lastMessage.message.Role != rollout.RoleTool && !t.continued && !t.isPassedOver()
}

// summaryWords matches an instruction that asks for a summary.
var summaryWords = regexp.MustCompile(`(?i)summar|sum up|compact|condens|compress|recap|hand-?off|(your|take|write|down) notes`)

// leadsBack reports whether the agent of summarized goes on with the reply of t in next. Otherwise that reply is a
// draft, and next is the second stage of a pipeline, which has a role of its own.
func (t *turn) leadsBack(summarized, next *turn) bool {
	if summarized.req.Name() != next.req.Name() {
		return false
	}
	system, nextSystem := summarized.systemText(), next.systemText()
	sameTools := len(next.req.Tools) > 0 && sameToolNames(summarized, next)
	// Some programs add the summary to the system prompt.
	keepsSystem := strings.Contains(nextSystem, summarized.beforeSummary(system))
	if sameTools && keepsSystem && (system != "" || nextSystem == "") {
		return true
	}
	// Two stages can both be without tools and system prompt. Then only the instruction tells a summary from a draft.
	return t.asksForSummary(summarized) && (sameTools || keepsSystem)
}

// asksForSummary reports whether the instruction of t, or a system prompt of its own, has one of the [summaryWords].
func (t *turn) asksForSummary(summarized *turn) bool {
	ownSystem := t.systemText() != summarized.systemText()
	return summaryWords.MatchString(t.lastMessage.message.Content) || ownSystem && summaryWords.MatchString(t.systemText())
}

// beforeSummary returns a text of the request of t up to the last summary, which the next one replaces there.
func (t *turn) beforeSummary(text string) string {
	for earlier := t.predecessor; earlier != nil; earlier = earlier.predecessor {
		if earlier.foldAccepted {
			before, _, _ := strings.Cut(text, strings.TrimSpace(earlier.reply.Text))
			return before
		}
	}
	return text
}

// standsBefore reports whether next has the summary of t in its first message, and keeps the reply of previous or
// the beginning of that message. LangChain's SummarizationMiddleware does the first, and a program that adds its
// summary to the system prompt the second.
func (t *turn) standsBefore(previous, next *turn) bool {
	goesOn := next.predecessor == previous || previous.endsUnderWay() && next.opensLike(previous)
	return goesOn && t.asksForSummary(previous) && strings.Contains(next.firstText(), strings.TrimSpace(t.reply.Text))
}

// opensLike reports whether the first message of t begins with that of an earlier turn, up to the summary in that one.
func (t *turn) opensLike(earlier *turn) bool {
	return strings.HasPrefix(t.firstText(), earlier.beforeSummary(earlier.firstText()))
}

// restartsIn reports whether the requests alone show that t is a summary, after which the program begins again with
// next. Otherwise a model could hide its earlier turns from the reward by empty notes, or by a call in their place.
func (t *turn) restartsIn(next *turn) bool {
	if t.predecessor == nil {
		// The request retells the conversation. [markFolds] checks that next restarts the one before it.
		text := strings.TrimSpace(t.reply.Text)
		hasText := func(m rollout.Message) bool { return strings.Contains(m.Content, text) }
		// A short text is in any history by chance.
		isSure := len(text) >= shortestQuote || next.predecessor == nil
		return isSure && t.asksForSummary(next) && slices.ContainsFunc(next.lastMessage.modelHistory.From(0), hasText)
	}
	// A program that keeps only its last messages also sends a shorter history, and an observation may have the word
	// "summary". So the instruction must stand behind an observation, and be in no other request.
	instruction := t.lastMessage.message.Content
	isInstruction := t.lastMessage.parent.message.Role != rollout.RoleAssistant && summaryWords.MatchString(instruction) &&
		!t.predecessor.mentions(instruction) && !next.mentions(instruction)
	callsWereRun := t.hasCalls() && t.used
	return isInstruction && !callsWereRun && next.lastMessage.depth() < t.lastMessage.depth() && next.opensLike(t.predecessor)
}

// firstText returns the text of the first message of the request.
func (t *turn) firstText() string { return t.lastMessage.modelHistory.At(0).Content }

// turnAfterSummary returns the first of the later turns that starts a new conversation with the reply of t, or nil.
func (t *turn) turnAfterSummary(later []*turn) *turn {
	isNextRequest := true
	for _, u := range later {
		// A request that came before the reply cannot hold the summary. One choice stands for its prompt.
		if u.requestedAt < t.repliedAt || !u.hasSameHeaders(t) || u != u.firstOfPrompt() {
			continue
		}
		// A request with an anchor continues a conversation.
		if u.anchor == nil {
			if isNextRequest && t.restartsIn(u) {
				return u
			}
			// Any other reply with a call is a step of the task.
			if t.hasCalls() && !t.req.Compaction {
				return nil
			}
			if u.quotes(t.reply.Text) {
				return u
			}
			// The program may have rewritten the summary. Then only the very next request counts.
			if isNextRequest && strings.TrimSpace(t.reply.Text) != "" && u.seemsToFollowSummary(t) {
				return u
			}
		}
		isNextRequest = false
	}
	return nil
}

// seemsToFollowSummary reports whether t looks like the turn after a compaction, although it does not quote the summary.
func (t *turn) seemsToFollowSummary(summary *turn) bool {
	if summary.req.Compaction && !t.req.Compaction {
		return true
	}
	// The request for the summary continued a conversation. Then the program dropped that reply, and put an older
	// one behind new messages. Claude Code 2.1.349 keeps the newest turn behind the summary in this way.
	return !summary.used && summary.anchor != nil && t.outcome == outcomeMoved
}

// isRestartedBy reports whether t is the last turn of a conversation that was under way, and next begins with the
// same message, which is usually the system prompt. The stages of a pipeline have different system prompts.
func (t *turn) isRestartedBy(next *turn) bool {
	sameStart := t.lastMessage.modelHistory.At(0).SameContent(next.lastMessage.modelHistory.At(0))
	return t.endsUnderWay() && sameStart
}

// endsUnderWay reports whether t is the last turn of a conversation that was more than one question.
func (t *turn) endsUnderWay() bool { return !t.continued && (t.predecessor != nil || t.hasCalls()) }

// shortestQuote is the length in bytes below which a text, such as "ok", can come again by chance.
const shortestQuote = 8

// quotes reports whether the request of t holds at least half of a text. It looks for whole lines, because
// a program may indent a summary or leave a part out, and it counts their bytes.
func (t *turn) quotes(text string) bool {
	// A program that asks for these tags keeps only what is between them.
	if _, inner, ok := strings.Cut(text, "<summary>"); ok {
		text, _, _ = strings.Cut(inner, "</summary>")
	}
	quoted, total := 0, 0
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		total += len(line)
		if t.newMessagesContain(line) {
			quoted += len(line)
		}
	}
	return quoted >= shortestQuote && 2*quoted >= total
}

// newMessagesContain reports whether a message behind the anchor of t contains a text. Assistant messages do not
// count: a reply that comes back as a reply is history, and no quote.
func (t *turn) newMessagesContain(text string) bool {
	for n := t.lastMessage; n != nil && n != t.lastMessage.anchor; n = n.parent {
		if n.message.Role != rollout.RoleAssistant && strings.Contains(n.message.Content, text) {
			return true
		}
	}
	return false
}
