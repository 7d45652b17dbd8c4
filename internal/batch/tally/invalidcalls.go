package tally

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"focus/env"
	"focus/rollout"
)

// unreadableCall is the fault of a call that the parser cannot read. The other faults are causes of [env].
const unreadableCall = "unreadable"

// bytesPerToken estimates the tokens of observations. The last ones of a rollout are in no prompt, so nobody has
// counted them.
const bytesPerToken = 4

// InvalidCalls counts where invalid calls have used up a limit, so that a higher limit would not help.
type InvalidCalls struct {
	// Rollouts counts the rollouts in which replies with only invalid calls have used more than half of the limit.
	Rollouts int `json:"rollouts,omitempty"`
	// Replies counts these replies by their fault.
	Replies map[string]int `json:"replies,omitempty"`
}

func (c *InvalidCalls) add(o InvalidCalls) {
	c.Rollouts += o.Rollouts
	sum(&c.Replies, o.Replies)
}

// Advice names the invalid calls if they have used up the limit in most of n rollouts. Otherwise it is empty.
func (c InvalidCalls) Advice(n int) string {
	if c.Rollouts == 0 || 2*c.Rollouts <= n {
		return ""
	}
	return fmt.Sprintf("In %d of them, invalid calls used up the limit %s", c.Rollouts, adviceOnFaults(c.Replies))
}

func adviceOnFaults(replies map[string]int) string {
	var faults []string
	for _, fault := range slices.Sorted(maps.Keys(replies)) {
		faults = append(faults, fmt.Sprintf("%s %d", fault, replies[fault]))
	}
	check := "the names and the descriptions of the tools, and what the prompt says about them"
	if 2*replies[unreadableCall] > total(replies) {
		check = "that `parser` fits the model"
	}
	return fmt.Sprintf("(%s), so a higher one is unlikely to help. Check %s", strings.Join(faults, ", "), check)
}

func total(counts map[string]int) (all int) {
	for _, n := range counts {
		all += n
	}
	return all
}

// faultOf returns why no call of a reply could run, or "".
func faultOf(t *rollout.Turn) string {
	tr := t.Transition
	switch {
	case t.Finish == rollout.FinishLength, tr != nil && tr.ToolCalls > 0:
		// A token limit is to blame for a truncated call. A reply with one good call has made progress.
		return ""
	case t.Status == rollout.ParseMalformed, t.Status == rollout.ParseTruncated:
		return unreadableCall
	case tr != nil && tr.Failure != nil && (tr.Failure.Cause == env.CauseUnknownTool || tr.Failure.Cause == env.CauseBadArguments):
		return tr.Failure.Cause
	case tr == nil && callsOnlyUnknownTools(t):
		return env.CauseUnknownTool
	}
	return ""
}

// callsOnlyUnknownTools is for a turn of an agent program or a sub-agent, whose calls no environment has judged.
func callsOnlyUnknownTools(t *rollout.Turn) bool {
	if t.Conversation == nil || len(t.Conversation.Tools) == 0 || len(t.Attempts) == 0 {
		return false
	}
	isOffered := func(a rollout.Attempt) bool {
		return slices.ContainsFunc(t.Conversation.Tools, func(tool rollout.ToolSchema) bool { return tool.Name == a.Call.Name })
	}
	return !slices.ContainsFunc(t.Attempts, isOffered)
}

// useOf returns how much of a limit a turn has used.
func useOf(t *rollout.Turn, limit rollout.StopReason) int {
	if limit == rollout.StopMaxSteps {
		return 1
	}
	tokens := t.Begun + t.Context.Len() - t.PrefixLen
	if limit == rollout.StopContextFull && t.Transition != nil {
		for _, m := range t.Transition.Observations {
			tokens += len(m.Content) / bytesPerToken
		}
	}
	return tokens
}

// invalidCallsOf counts a rollout if its invalid calls have used more than half of the limit that has ended it. It
// also returns what the environment has said about the first of them.
func invalidCallsOf(s *rollout.State, limit rollout.StopReason) (found InvalidCalls, first string) {
	used, wasted := 0, 0
	for t := range s.Backward() {
		if t.Tag != rollout.TagTask || t.LeavesReplyOpen() {
			continue
		}
		if limit == rollout.StopContextFull && t.ContextVersion-t.ToolChanges < s.Last().ContextVersion-s.Last().ToolChanges {
			break // a fold has freed the room of the earlier turns
		}
		use := useOf(t, limit)
		used += use
		fault := faultOf(t)
		if fault == "" {
			continue
		}
		wasted += use
		count(&found.Replies, fault, 1)
		if fault != unreadableCall && t.Transition != nil {
			first = t.Transition.Failure.Detail
		}
	}
	if 2*wasted <= used {
		return InvalidCalls{}, ""
	}
	found.Rollouts = 1
	return found, first
}

// lacksTokensAtEnd reports whether the last reply of a rollout has got fewer tokens than an earlier one could have. The
// rollout's budget or its context was then nearly used up, whatever agent.max_tokens allows.
func lacksTokensAtEnd(s *rollout.State) bool {
	last := s.Last()
	if last.Looped {
		return false
	}
	for t := range s.Backward() {
		if t.Tag == rollout.TagTask && t.Sampling.MaxTokens > last.Sampling.MaxTokens {
			return true
		}
	}
	return s.Reason() == rollout.StopContextFull
}

// SubAgentCalls counts the replies of sub-agents that have a call.
type SubAgentCalls struct {
	Replies int `json:"replies"`
	// Invalid counts those with only invalid calls, by their fault.
	Invalid map[string]int `json:"invalid,omitempty"`
}

func (c *SubAgentCalls) add(o SubAgentCalls) {
	c.Replies += o.Replies
	sum(&c.Invalid, o.Invalid)
}

func (c *SubAgentCalls) count(t *rollout.Turn) {
	if len(t.Attempts) == 0 || !t.Kind().Separate() {
		return
	}
	c.Replies++
	if fault := faultOf(t); fault != "" {
		count(&c.Invalid, fault, 1)
	}
}

// Advice names the invalid calls if most replies have one. Otherwise it is empty.
func (c SubAgentCalls) Advice() string {
	if 2*total(c.Invalid) <= c.Replies {
		return ""
	}
	return "Invalid calls used up the limit " + adviceOnFaults(c.Invalid)
}
