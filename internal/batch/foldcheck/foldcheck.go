package foldcheck

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"focus/internal/turn/foldnotes"
	"focus/rollout"
)

// Notes are what the policy has written for one fold.
type Notes struct {
	Turn *rollout.Turn
	// Text has the reply with its calls, and without a given beginning.
	Text string
	// Fault is empty if the check has found none.
	Fault Fault
	// Discarded says that they could not be used, and that the rollout went on.
	Discarded bool
}

// Result is what the folds of one rollout have done.
type Result struct {
	Notes []Notes
	// RefusedCalls are the replies of folds whose calls did not run.
	RefusedCalls []*rollout.Turn
}

// Decode is that of the policy's abilities.
type Decode = func([]rollout.TokenID) (string, []int)

const (
	// summaryTool is the context tool whose argument is notes.
	summaryTool = "summarise_messages"
	// notRun begins the result of each call that focus refuses.
	notRun = "Not run:"
)

// check reads one rollout from its beginning.
type check struct {
	Result
	state  *rollout.State
	decode Decode
	tools  []rollout.ToolSchema
	// said has the texts of the task, the replies and the observations so far. lastNoted is the last sound reply of a fold.
	said      map[string]bool
	lastNoted string
	material  material
}

// Of checks a rollout that has ended. tools are those in the prompts of its task.
func Of(s *rollout.State, decode Decode, tools []rollout.ToolSchema) Result {
	if !mayHaveNotes(s) {
		return Result{}
	}
	c := check{state: s, decode: decode, tools: tools, said: map[string]bool{}, material: material{row: s.Task.Row}}
	c.remember(s.Seed...)
	for _, t := range s.Given {
		c.rememberTurn(t)
	}
	rewritten := map[int]bool{}
	for _, r := range s.Rewrites.All() {
		if r.Notes || r.Manager == rollout.ByModel {
			rewritten[r.At-len(s.Given)] = true
		}
	}
	discarded := map[*rollout.Turn]bool{}
	for t := range foldnotes.Discarded(s).Backward() {
		discarded[t] = true
	}
	log := slices.Collect(s.Turns())
	if len(s.Given) > 0 {
		c.noteGiven(log[0].ContextVersion)
	}
	from := 0
	for i, t := range log {
		c.rememberTurn(t)
		isLast := i == len(log)-1
		switch {
		case t.Tag != rollout.TagFold:
			c.tools = t.ToolsOr(tools)
			c.checkSummaryTool(t)
		case t.Fold == nil:
			c.checkProgram(t)
		case discarded[t]:
			c.checkDiscarded(t, c.repliesIn(log[from:i+1]))
		case rewritten[i+1]:
			c.checkUsed(c.repliesIn(log[from : i+1]))
		case isLast && s.Reason() == rollout.StopFoldFailed:
			c.checkRejected(c.repliesIn(log[from:]))
		case isLast || log[i+1].Fold == nil:
			c.repliesIn(log[from : i+1]) // these questions have changed nothing, but later notes may quote the replies
		default:
			continue // the fold goes on
		}
		from = i + 1
	}
	return c.Result
}

func mayHaveNotes(s *rollout.State) bool {
	for t := range s.Backward() {
		if t.Tag == rollout.TagFold || t.Reply != nil && slices.ContainsFunc(t.Reply.ToolCalls, isSummaryCall) {
			return true
		}
	}
	return false
}

func isSummaryCall(call rollout.ToolCall) bool { return call.Name == summaryTool }

func (c *check) rememberTurn(t *rollout.Turn) {
	if t.Tag == rollout.TagTask && t.Reply != nil {
		c.remember(*t.Reply)
	}
	if t.Transition != nil {
		c.remember(t.Transition.Observations...)
	}
}

func (c *check) remember(messages ...rollout.Message) {
	for _, m := range messages {
		c.say(m.Content)
		c.say(m.Reasoning)
		for _, call := range m.ToolCalls {
			c.say(callText(call))
		}
	}
}

func (c *check) say(text string) {
	c.said[text] = true
	c.material.add(text)
}

// noteGiven remembers the notes in a conversation that given turns have left. No turn of the rollout has those notes.
func (c *check) noteGiven(version int) {
	messages, _ := c.state.Conversation(version)
	for _, m := range messages.All() {
		if m.Summary {
			c.material.add(m.Content)
		}
	}
}

func (c *check) note(text string) {
	c.lastNoted = text
	c.material.add(text)
}

// repliesIn judges the turns of one fold that could be its notes, and records the calls that it has refused.
func (c *check) repliesIn(fold []*rollout.Turn) (replies []Notes) {
	for i, t := range fold {
		switch {
		case t.Reply == nil:
		case c.isOfSubAgent(t, fold):
			c.note(t.Reply.Content)
		case i+1 < len(fold) && refuses(fold[i+1], t):
			c.RefusedCalls = append(c.RefusedCalls, t)
		default:
			n := c.judge(t, t.Reply)
			if n.Fault == "" {
				c.note(t.Reply.Content)
			}
			replies = append(replies, n)
		}
	}
	return replies
}

// isOfSubAgent reports whether t belongs to a question that was given tools to call.
func (c *check) isOfSubAgent(t *rollout.Turn, fold []*rollout.Turn) bool {
	if !t.Kind().Separate() || len(t.Fold.Tools) == 0 {
		return false
	}
	// A plain question within the task's conversation also shows tools: exactly those of the task, for one turn.
	sameName := func(a, b rollout.ToolSchema) bool { return a.Name == b.Name }
	sameQuestion := func(o *rollout.Turn) bool {
		return o != t && o.Kind().Separate() && o.Conversation.Number == t.Conversation.Number
	}
	return t.Kind() == rollout.SubAgentAction || !slices.EqualFunc(t.Fold.Tools, c.tools, sameName) || slices.ContainsFunc(fold, sameQuestion)
}

// refuses reports whether the prompt of next tells the model that the calls of t did not run.
func refuses(next, t *rollout.Turn) bool {
	result := len(t.Fold.Messages)
	if result >= len(next.Fold.Messages) {
		return false
	}
	if len(t.Reply.ToolCalls) == 0 {
		return t.Status == rollout.ParseMalformed && slices.Equal(next.Fold.Messages[result-1].Sampled, t.Reply.Sampled)
	}
	if next.Fold.Messages[result].Role != rollout.RoleTool {
		return false
	}
	return !offers(t.Fold.Tools, t.Reply.ToolCalls[0]) || strings.HasPrefix(strings.Join(next.Fold.Contents[result], ""), notRun)
}

func offers(tools []rollout.ToolSchema, call rollout.ToolCall) bool {
	return slices.ContainsFunc(tools, func(tool rollout.ToolSchema) bool { return tool.Name == call.Name })
}

// checkUsed takes the notes among the replies before a rewrite.
func (c *check) checkUsed(replies []Notes) {
	for _, n := range slices.Backward(replies) {
		if n.Turn.Notes != rollout.NotesNotKept && !foldnotes.IsVerdict(n.Turn) {
			c.add(n)
			return
		}
	}
}

// checkRejected takes the replies of a fold that has ended its rollout.
func (c *check) checkRejected(replies []Notes) {
	if len(replies) == 0 {
		return
	}
	n := replies[len(replies)-1]
	switch {
	case n.Turn.Finish == rollout.FinishLength && n.Fault != Echo:
		return // a limit is the cause, and has a warning of its own
	case len(n.Turn.Attempts) > 0:
		n.Fault = Call
	case n.Fault == "" && c.state.Truncated && c.state.CutReplies() == 0:
		return // the reply is sound, but a limit has left no room for the next question
	case n.Fault == "":
		n.Fault = Rejected
	}
	c.add(n)
}

// checkDiscarded takes the replies of a failed fold after which the rollout went on. It counts also if a limit is the
// cause, because no stop reason tells of it.
func (c *check) checkDiscarded(last *rollout.Turn, replies []Notes) {
	n := Notes{Turn: last}
	if len(replies) > 0 {
		n = replies[len(replies)-1]
	}
	n.Fault = cmp.Or(n.Fault, Rejected)
	n.Discarded = true
	c.add(n)
}

// checkProgram takes a turn that an agent program has sampled as a summary.
func (c *check) checkProgram(t *rollout.Turn) {
	if t.Conversation != nil && 0 < t.Covers && t.Covers <= t.Conversation.Messages.Len() {
		c.add(c.judge(t, new(t.Conversation.Messages.At(t.Covers-1))))
	}
}

// checkSummaryTool takes a turn of the task. No request has asked for these notes, so they cannot repeat one.
func (c *check) checkSummaryTool(t *rollout.Turn) {
	if t.Reply == nil || t.Transition == nil || !t.Transition.ByManager {
		return
	}
	at := slices.IndexFunc(t.Reply.ToolCalls, isSummaryCall)
	if at < 0 {
		return
	}
	n := Notes{Turn: t, Text: gjson.GetBytes(t.Reply.ToolCalls[at].Arguments, "summary").String()}
	if isBlank(n.Text) {
		n.Fault = Empty
	}
	c.add(n)
}

func (c *check) add(n Notes) {
	c.Notes = append(c.Notes, n)
	if n.Fault == Call {
		c.RefusedCalls = append(c.RefusedCalls, n.Turn)
	}
}
