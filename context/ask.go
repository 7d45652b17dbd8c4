package contexts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/internal/content"
	"focus/internal/private"
	"focus/rollout"
)

// Question is what a manager asks the policy during a compaction.
type Question struct {
	// Messages is the whole conversation. If it goes on from the live one, it has the tools of the task and continues
	// its ids. It can also go on from the question before, with a message of the assistant that has the reply's content.
	Messages []rollout.Message
	// MaxTokens limits the reply. Default: the lesser of 2,048 and a quarter of the context length.
	MaxTokens int
	// Untrained gives the turn a row of its own, which is not valid.
	Untrained bool

	ofMethod
}

type ofMethod = private.Question

// Ask samples one fold turn, and returns it appended to the earlier turns of this compaction. These belong into
// [Result].Turns. No tool runs. If the policy cannot reply, as when the question fills the context, the error is an
// [IncompleteError].
func (c *Compaction) Ask(ctx context.Context, earlier []*rollout.Turn, q Question) ([]*rollout.Turn, error) {
	q.MaxTokens = cmp.Or(q.MaxTokens, private.QuestionTokens(windowOf(c.Agent)))
	facts := private.QuestionOf(&q)
	from, messages, tools := c.startOf(earlier, q.Messages)
	if facts.Apart {
		from, tools = c.startApart(earlier, &q)
	}
	prompt, err := appendTo(from, messages, tools, c.Agent)
	if err != nil {
		return earlier, err
	}
	longest := prompt.Tokens.Len() + len(facts.Begin) + q.MaxTokens // an id has at least one byte
	inPlace := from != nil && (from.InPlace || from.Tag == rollout.TagTask && c.sequenceHolds(longest))
	own := inquiry{
		c: c, env: foldEnv{ToolEnv: foldTools(), shown: tools}, maxTokens: q.MaxTokens,
		prompts: appending{first: prompt, after: len(earlier)}, inPlace: inPlace && !q.Untrained, ofMethod: q.ofMethod,
	}
	end, err := own.ask(ctx, messages, earlier...)
	if err != nil {
		return earlier, err
	}
	if end.Len() == len(earlier) {
		why := fmt.Sprintf("a limit leaves no room for a reply to a question of %d tokens", prompt.Tokens.Len())
		return earlier, &IncompleteError{Turns: earlier, Reasons: []string{why}, Truncated: true, Stop: stopWithoutReply(end)}
	}
	t := *end.Last()
	if !facts.Apart {
		t.Transition = nil // it would end the next question before its reply
	}
	if q.Untrained {
		t.Conversation = &rollout.Conversation{Messages: end.Messages, Tools: tools, Unused: string(rollout.UnusedUntrained)}
	}
	turns := append(slices.Clip(earlier), &t)
	if end.Reason() == rollout.StopPictureToken {
		return turns, &IncompleteError{Turns: turns, Reasons: []string{rollout.StopPictureToken.Sentence()}}
	}
	return turns, nil
}

// sequenceHolds reports whether a new training sequence would give a fold of this length no more room than that of the task.
func (c *Compaction) sequenceHolds(tokens int) bool {
	return tokens <= c.MaxSequence || c.MaxSequence == windowOf(c.Agent)
}

// startOf returns the turn whose ids a question continues, or nil, and the messages and tools of its prompt.
func (c *Compaction) startOf(earlier []*rollout.Turn, asked []rollout.Message) (*rollout.Turn, []rollout.Message, []rollout.ToolSchema) {
	if n := len(earlier); n > 0 && quotes(asked, earlier[n-1]) {
		last := earlier[n-1]
		asked = slices.Clone(asked)
		asked[last.Covers-1] = *last.Reply
		return last, asked, last.Fold.Tools
	}
	rs := c.Rollout
	if rs.Len() == 0 {
		rs = rs.WithTurn(rs.Given...)
	}
	if live := continued(rs); live != nil && c.OpenIDs == nil && live.Covers < len(asked) && c.beginsLive(asked, live.Covers) {
		return live, asked, c.Tools
	}
	if c.beginsLive(asked, c.Live().Len()) {
		return nil, asked, c.Tools
	}
	return nil, asked, nil
}

// startApart is startOf for a question with a conversation of its own.
func (c *Compaction) startApart(earlier []*rollout.Turn, q *Question) (from *rollout.Turn, tools []rollout.ToolSchema) {
	if n := len(earlier); n > 0 {
		from = earlier[n-1]
	}
	tools = private.QuestionOf(q).Tools
	if tools == nil && c.beginsLive(q.Messages, c.Live().Len()) {
		tools = c.Tools
	}
	return from, tools
}

// beginsLive reports whether the first n messages are those of the rollout. The manager may have edited c.Messages.
func (c *Compaction) beginsLive(asked []rollout.Message, n int) bool {
	live := c.Live()
	return n <= min(len(asked), live.Len()) && slices.EqualFunc(asked[:n], live.Truncate(n).From(0), content.Same)
}

// quotes reports whether messages go on from the question of a fold turn and the content of its reply.
func quotes(messages []rollout.Message, t *rollout.Turn) bool {
	reply := t.Covers - 1
	if len(messages) <= t.Covers || len(t.Sampled()) == 0 || len(t.Reply.ToolCalls) > 0 {
		return false
	}
	for i, m := range t.Fold.Messages[:reply] {
		m.Content = strings.Join(t.Fold.Contents[i], "")
		if !content.Same(m, messages[i]) {
			return false
		}
	}
	return content.Same(messages[reply], rollout.Assistant(t.Reply.Content)) || content.Same(messages[reply], *t.Reply)
}
