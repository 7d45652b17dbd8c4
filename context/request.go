package contexts

import (
	"slices"

	"focus/env"
	"focus/rollout"
)

// This file has the rule by which each built-in manager keeps what the user still waits for.

// openRequest returns the positions of the open request, in order. It has the latest messages of the user after the
// seed, with no reply between them. In a game, they are the latest observation.
//
// A user message can also follow the results of tools, such as a screenshot does. That answers nothing, so the messages
// which have followed the last reply in words stay open too.
func (c *Compaction) openRequest() (positions []int) {
	if !slices.ContainsFunc(c.Messages[min(c.SeedLen(), len(c.Messages)):], isSaid) {
		return nil // the log can be long, so it is read only if it can matter
	}
	opening, asides := c.saidByEnvironment()
	inLatest := true
	for i := len(c.Messages) - 1; i >= c.SeedLen(); i-- {
		m := c.Messages[i]
		if !isSaid(m) || slices.ContainsFunc(asides, m.SameContent) {
			inLatest = inLatest && len(positions) == 0
			continue
		}
		last := len(opening) - 1
		opens := last >= 0 && m.SameContent(opening[last])
		if opens {
			opening = opening[:last]
		}
		if opens || inLatest {
			positions = append(positions, i)
		}
	}
	slices.Reverse(positions)
	return positions
}

// isSaid reports whether a message can be a part of a request.
func isSaid(m rollout.Message) bool {
	return (m.Role == rollout.RoleUser || m.Role == rollout.RoleSystem) && !m.Summary && !m.Masked
}

// saidByEnvironment reads the log, because a compaction removes the replies between the user's messages. opening has
// the latest messages that have followed a reply in words. asides has those that ask for nothing new.
func (c *Compaction) saidByEnvironment() (opening, asides []rollout.Message) {
	for t := range c.Rollout.History() {
		tr := t.Transition
		if tr == nil || len(tr.Observations) == 0 || tr.Observations[0].Role == rollout.RoleTool {
			continue
		}
		switch {
		case asksNothing(tr):
			asides = append(asides, tr.Observations...)
		case len(opening) == 0 && t.Kind() != rollout.SubAgentAction:
			opening = slices.DeleteFunc(slices.Clone(tr.Observations), func(m rollout.Message) bool { return !isSaid(m) })
		}
	}
	return opening, asides
}

// asksNothing reports whether the messages of a step only have the role of the user. They are then the output of a
// command that the model has written as text, or feedback on a mistake, such as "The call is not valid JSON".
func asksNothing(tr *rollout.Transition) bool {
	if tr.ToolCalls > 0 {
		return true
	}
	// After these failures, the model still reads what the user has said.
	harmless := []string{env.CauseResultTooLong, env.CauseBadPicture, env.CauseToolTimeout}
	return tr.Failure != nil && !slices.Contains(harmless, tr.Failure.Cause)
}

// requestBefore returns the open request, as far as it stands before a position.
func (c *Compaction) requestBefore(end int) []rollout.Message { return c.requestWithin(0, end) }

// requestWithin returns the open request, as far as it stands in Messages[start:end].
func (c *Compaction) requestWithin(start, end int) (request []rollout.Message) {
	for _, i := range c.openRequest() {
		if start <= i && i < end {
			request = append(request, c.Messages[i])
		}
	}
	return request
}

// withRequest returns what takes the place of the messages before a position: notes, and then the open request.
//
// A request that leaves no room ends the rollout, because the model must not go on without it. But in an environment
// without tools, the message can also be a document or the output of a program, which notes exist to shorten. So there
// they replace one that leaves no room.
func (c *Compaction) withRequest(notes []rollout.Message, end int) []rollout.Message {
	request := c.requestBefore(end)
	both := slices.Concat(notes, request)
	if len(request) == 0 || c.hasTaskTools() || c.leavesRoom(both, end, 0) {
		return both
	}
	return notes
}
