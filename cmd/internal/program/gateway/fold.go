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
		// Codex 0.177.3 says in a header that a request is a compaction. For other programs, the requests around it
		// must show that.
		declared := t.req.Compaction
		// The turn after a fold is not taken for another fold. Its request holds the word "summary", and the next
		// request for a summary may quote its reply.
		followsFold := t.predecessor != nil && t.predecessor.foldAccepted
		if !declared && (followsFold || !t.mayBeSummary()) {
			continue
		}
		summarized := t.predecessor
		next := t.turnAfterSummary(turns[i+1:])
		if summarized == nil && i > 0 {
			// Some programs put the whole conversation into one message, so the request for the summary holds no reply
			// of the model. Then the turn just before is the one that is summarized.
			previous := turns[i-1]
			goesOn := next != nil && (previous.isRestartedBy(next) || t.summaryOpens(previous, next))
			if previous.hasSameHeaders(t) && (declared || goesOn) {
				summarized = previous
			}
		}
		// A fold that the program has not declared needs a conversation before it and one after it. A planner whose
		// plan opens the conversation of a worker has nothing before it, and a final answer has nothing after it.
		if !declared && (summarized == nil || next == nil || !t.resumesAgent(summarized, next)) {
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

// resumesAgent reports whether the turn next belongs to the same agent as the turn summarized, so that the reply of t
// between them is a summary. Otherwise that reply is a draft, and next is the second stage of a pipeline, which has a
// role of its own.
func (t *turn) resumesAgent(summarized, next *turn) bool {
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

// asksForSummary reports whether the last message of a request has one of the [summaryWords]. Its system prompt counts
// too, unless the summarized conversation has the same one.
func (t *turn) asksForSummary(summarized *turn) bool {
	ownSystem := t.systemText() != summarized.systemText()
	return summaryWords.MatchString(t.lastMessage.message.Content) || ownSystem && summaryWords.MatchString(t.systemText())
}

// beforeSummary cuts a text of the turn's request where the agent's last summary begins. The next summary replaces the
// last one, so only the text before it stays the same.
func (t *turn) beforeSummary(text string) string {
	for earlier := t.predecessor; earlier != nil; earlier = earlier.predecessor {
		if earlier.foldAccepted {
			before, _, _ := strings.Cut(text, strings.TrimSpace(earlier.reply.Text))
			return before
		}
	}
	return text
}

// summaryOpens reports whether the reply of t is a summary that stands in the first message of next, while next goes on
// from the turn previous. next must keep either the reply of previous, as LangChain's SummarizationMiddleware does, or
// the beginning of the first message, as a program does that adds the summary to its system prompt.
func (t *turn) summaryOpens(previous, next *turn) bool {
	goesOn := next.predecessor == previous || previous.endsMidConversation() && next.opensLike(previous)
	return goesOn && t.asksForSummary(previous) && strings.Contains(next.firstText(), strings.TrimSpace(t.reply.Text))
}

// opensLike reports whether the first message of a turn begins with the first message of an earlier turn. A summary at
// the end of the earlier message is left out.
func (t *turn) opensLike(earlier *turn) bool {
	return strings.HasPrefix(t.firstText(), earlier.beforeSummary(earlier.firstText()))
}

// isSummaryBefore reports whether the form of the requests shows that t is a summary, after which the program begins
// again with next. The test needs no long quote of the reply. Otherwise a model could hide its earlier turns from the
// reward with empty notes, or with a tool call in their place.
func (t *turn) isSummaryBefore(next *turn) bool {
	if t.predecessor == nil {
		// The request holds no reply of the model, so it retells the conversation as text. [markFolds] checks that next
		// restarts the conversation before it.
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
		// A request that continues the token ids of an earlier turn starts no new conversation.
		if u.anchor == nil {
			if isNextRequest && t.isSummaryBefore(u) {
				return u
			}
			// A reply with a tool call is a step of the task, unless the form of the requests or a header says that it
			// is a summary.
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
	return t.endsMidConversation() && sameStart
}

// endsMidConversation reports whether no request continues the turn, although it has an earlier turn or a tool call,
// and so is more than a single question and answer.
func (t *turn) endsMidConversation() bool {
	return !t.continued && (t.predecessor != nil || t.hasCalls())
}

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

// newMessagesContain reports whether a text is in the new messages of a request, which follow the last reply that kept
// its token ids. Assistant messages do not count: a reply that comes back as a reply is history, and no quote.
func (t *turn) newMessagesContain(text string) bool {
	for n := t.lastMessage; n != nil && n != t.lastMessage.anchor; n = n.parent {
		if n.message.Role != rollout.RoleAssistant && strings.Contains(n.message.Content, text) {
			return true
		}
	}
	return false
}
