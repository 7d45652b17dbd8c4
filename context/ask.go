package contexts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"focus/internal/turn/content"
	"focus/internal/turn/giventext"
	"focus/rollout"
)

// Question is what a manager asks the policy. Only Messages is required.
type Question struct {
	// Messages is the whole conversation of the question. If it continues the rollout's conversation, the prompt shows
	// the tools of the task and continues the rollout's ids. It can also continue the previous question, with an
	// assistant message that has the content of that reply.
	Messages []rollout.Message
	// MaxTokens is the token limit of the reply to the question. Default: [Compaction.QuestionTokens] after the
	// reasoning, and with tools all the room in the context; see [Derivation].Stretch.
	MaxTokens int
	// Untrained keeps the reply out of training: its turn gets a training sequence of its own, which is
	// marked as not valid.
	Untrained bool
	// Begin is a text with which the reply begins. It is not trained, and it needs a policy with token ids.
	Begin string
	// BeginsAnswer makes Begin the start of the answer, after an empty reasoning. Otherwise a model that reasons
	// continues Begin as its reasoning.
	BeginsAnswer bool
	// Stop has texts that end the reply. The reply keeps the one that has ended it.
	Stop []string
	// Separate gives the question a conversation and a training sequence of its own, as a sub-agent has. To continue
	// that conversation, pass its turns as the earlier ones, and add the last Reply and the answers to it to Messages.
	Separate bool
	// Tools are the tools that the question's prompt shows. The manager runs their calls itself, or with
	// [Compaction.Act]. Setting them implies Separate.
	Tools []rollout.ToolSchema
	// Acts says that the reply may go to [Compaction.Act], so its calls must not repeat the ids of the rollout's calls.
	// It implies Separate. Tools then defaults to [Compaction.TaskTools].
	Acts bool
	// Order says whether other questions can run at the same time. Default: [InOrder].
	Order Order
	// Number counts the requests of one compaction from 1, and decides the seed. By default it follows from the earlier
	// turns. If parallel questions are equal, give each its own number: each then gets the same reply in every run. If
	// two questions use one number at the same time, timing decides their seeds.
	Number int
}

// Order says how a [Question] is placed among the other questions of a compaction.
type Order uint8

const (
	// InOrder is for a question that is asked after the earlier ones have ended, from whichever goroutine. Its position
	// decides its seed. It can continue the previous question, and it can act. If it overlaps with another question
	// in order, it gets an error that stops the job.
	InOrder Order = iota
	// Parallel is for a question that can run beside others. What it asks decides its seed, or else [Question].Number.
	// If the rollout's budget is too small for all of them, those that come last are cut, so timing decides which.
	Parallel
)

// QuestionTokens returns the default limit of a reply to a question: the lesser of 2,048 and a quarter of the
// context length.
func (c *Compaction) QuestionTokens() int {
	const most = 2048
	return min(most, cmp.Or(windowOf(c.Agent)/4, most))
}

// AskOne asks the policy one question, for a manager that keeps no list of turns; see [Compaction.Ask].
// The question may continue the previous one. The turn has the text in Reply.Content, and the logprobs of
// the sampled ids in Logprobs.
func (c *Compaction) AskOne(ctx context.Context, q Question) (*rollout.Turn, error) {
	if isProbe(c.Agent) {
		return nil, ErrDeclined
	}
	leave, err := c.Asked.enter(q.Order)
	if err != nil {
		return nil, err
	}
	defer leave()
	var earlier []*rollout.Turn
	if !c.isSeparate(&q) && q.Order == InOrder {
		earlier = c.Asked.inOrder()
	}
	turns, err := c.ask(ctx, earlier, q)
	if err != nil {
		return nil, err
	}
	return turns[len(turns)-1], nil
}

// Ask samples one fold turn, and returns it appended to the earlier turns, which may be nil. No tool runs. If the
// policy cannot reply, as when the question fills the context, the error is an [IncompleteError].
//
// The turn joins the rollout whether or not it is in [Result].Turns, and counts once. It is trained
// unless the question is Untrained.
//
// Each call has its own seed, and all calls share the budget of the rollout. Goroutines that Compact has started may
// ask too, and Compact must wait for them. Questions that run at the same time need the order [Parallel].
func (c *Compaction) Ask(ctx context.Context, earlier []*rollout.Turn, q Question) ([]*rollout.Turn, error) {
	if isProbe(c.Agent) {
		return earlier, ErrDeclined
	}
	leave, err := c.Asked.enter(q.Order)
	if err != nil {
		return earlier, err
	}
	defer leave()
	return c.ask(ctx, earlier, q)
}

func (c *Compaction) ask(ctx context.Context, earlier []*rollout.Turn, q Question) ([]*rollout.Turn, error) {
	r := &request{isOrdered: c.Asked != nil && q.Order == InOrder}
	// Only a question in order is refused after the episode has ended. If a parallel one were refused, timing would
	// decide whether the rollout has its turn.
	if r.isOrdered && c.Asked.HasEnded {
		return earlier, ErrEnded
	}
	stretch := stretchOfNotes(q.MaxTokens)
	if q.MaxTokens == 0 && (q.Acts || len(q.Tools) > 0) {
		stretch = StretchReply // a sub-agent's reply can be a call that writes a whole file
	}
	if err := c.complete(&q); err != nil {
		return earlier, err
	}
	from, messages, tools := c.startOf(earlier, q.Messages)
	if q.Separate {
		from, tools = c.startSeparate(earlier, &q)
	}
	prompt, err := appendTo(from, messages, tools, c.Agent)
	if err != nil {
		return earlier, err
	}
	spent, release, err := c.Asked.reserve(ctx, q.MaxTokens, earlier)
	if err != nil {
		return earlier, err
	}
	defer release()
	c.Asked.begin(r, earlier, &q, prompt.Tokens)
	// The bytes of Begin are an upper bound for its ids, because each id has at least one byte.
	longest := prompt.Tokens.Len() + len(q.Begin) + q.MaxTokens
	inPlace := from != nil && (from.InPlace || from.Tag == rollout.TagTask && c.sequenceHolds(longest))
	own := inquiry{
		c: c, env: foldEnv{ToolEnv: foldTools(), shown: tools}, maxTokens: q.MaxTokens, stretch: stretch, question: q,
		prompts: appending{first: prompt, after: len(earlier)}, inPlace: inPlace && (q.Separate || !q.Untrained),
		skipped: r.number - 1 - len(earlier), variant: r.variant, spent: spent,
	}
	if q.Acts {
		own.callsAfter = new(c.Rollout.WithTurn(c.Asked.inOrder()...))
	}
	end, err := own.ask(ctx, messages, withoutEndings(earlier)...)
	if err == nil && end.Len() == len(earlier) {
		why := fmt.Sprintf("a limit leaves no room for a reply to a question of %d tokens", prompt.Tokens.Len())
		err = &IncompleteError{Turns: earlier, Reasons: []string{why}, Truncated: true, Stop: stopWithoutReply(end)}
	}
	if err != nil {
		c.Asked.cancel(r)
		return earlier, err
	}
	t := new(*end.Last())
	recorded := t
	if q.Separate {
		recorded = c.asSeparate(t, from, &q, r)
	} else {
		t.Transition = nil
		if q.Untrained {
			t.Conversation = &rollout.Conversation{Messages: end.Messages, Tools: tools, Unused: string(rollout.UnusedUntrained)}
		}
	}
	c.Asked.add(r, recorded)
	c.recordOfPlan().Record(recorded)
	turns := append(slices.Clip(earlier), t)
	if end.Reason() == rollout.StopPictureToken {
		if c.ofOperation && r.isOrdered {
			// The end is recorded here, because a context tool has no result by which it could end the rollout.
			c.Asked.HasEnded = true
		}
		return turns, &IncompleteError{Turns: turns, Reasons: []string{rollout.StopPictureToken.Sentence()}}
	}
	return turns, nil
}

func (c *Compaction) isSeparate(q *Question) bool {
	return q.Separate || q.Acts || q.Tools != nil || c.ofOperation
}

// complete fills in the defaults of a question. It returns an error if the question cannot be asked.
func (c *Compaction) complete(q *Question) error {
	can := c.Agent.Abilities()
	switch {
	case q.Number < 0:
		return fmt.Errorf("ask: Number is %d, must be at least 0", q.Number)
	case q.Order > Parallel:
		return fmt.Errorf("ask: Order is %d, must be InOrder or Parallel", q.Order)
	case q.Begin != "" && (!can.ExactTokens || can.Encode == nil):
		return fmt.Errorf("ask: Begin: %w", giventext.ErrNoTokenIDs)
	}
	q.MaxTokens = cmp.Or(q.MaxTokens, c.QuestionTokens())
	q.Separate = c.isSeparate(q)
	if q.Acts && q.Tools == nil {
		q.Tools = c.TaskTools()
	}
	return nil
}

// withoutEndings returns the turns of earlier questions without the transitions that ended these questions. Such a
// transition would end the next question before its reply.
func withoutEndings(turns []*rollout.Turn) []*rollout.Turn {
	turns = slices.Clone(turns)
	for i, t := range turns {
		if t.Transition != nil && t.Kind() != rollout.SubAgentAction {
			turns[i] = new(*t)
			turns[i].Transition = nil
		}
	}
	return turns
}

// asSeparate returns the copy of a turn that the rollout records for a question with a conversation of its own. from is
// the turn that the question continues, or nil.
func (c *Compaction) asSeparate(t, from *rollout.Turn, q *Question, r *request) *rollout.Turn {
	own := &rollout.Conversation{Number: -(c.Rollout.Len() + r.conversation), Aside: !q.Untrained, Tools: t.Fold.Tools}
	if before := c.Asked.find(from); before != nil && before.Kind().Separate() {
		own.Number = before.Conversation.Number
	}
	own.Messages = own.Messages.Append(q.Messages...).Append(*t.Reply)
	if q.Untrained {
		own.Unused = string(rollout.UnusedUntrained)
	}
	kept := new(*t)
	kept.Conversation = own
	kept.Transition = nil
	kept.Before = nil
	return kept
}

// sequenceHolds reports whether a fold of a given length can stay in the task's training sequence. It can if it fits
// there, or if a new sequence would have no more room.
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

// startSeparate returns the turn whose ids a question in a conversation of its own continues, or nil, and
// the tools of its prompt.
func (c *Compaction) startSeparate(earlier []*rollout.Turn, q *Question) (from *rollout.Turn, tools []rollout.ToolSchema) {
	if n := len(earlier); n > 0 && goesOnFrom(withWholeReplies(q.Messages), earlier[n-1]) {
		from = earlier[n-1]
	}
	tools = q.Tools
	if from != nil && from.Fold != nil && tools != nil && !content.SameTools(tools, from.Fold.Tools) {
		from = nil // the old ids show other tools
	}
	if tools == nil && c.beginsLive(q.Messages, c.Live().Len()) {
		tools = c.Tools
	}
	return from, tools
}

// withWholeReplies joins the segments of each reply, as the conversation of a fold turn has them.
func withWholeReplies(messages []rollout.Message) []rollout.Message {
	whole := make([]rollout.Message, len(messages))
	for i, m := range messages {
		whole[i] = m.Whole()
	}
	return whole
}

// beginsLive reports whether the first n messages of a question equal the rollout's real conversation. It does not
// compare with c.Messages, which the manager may have edited.
func (c *Compaction) beginsLive(asked []rollout.Message, n int) bool {
	live := c.Live()
	return n <= min(len(asked), live.Len()) && slices.EqualFunc(asked[:n], live.Truncate(n).From(0), content.Same)
}

// quotes reports whether messages continue a fold turn: they have its question, the text of its reply,
// and at least one more message.
func quotes(messages []rollout.Message, t *rollout.Turn) bool {
	return len(messages) > t.Covers && len(t.Sampled()) > 0 && len(t.Reply.ToolCalls) == 0 && goesOnFrom(messages, t)
}

// goesOnFrom reports whether messages begin with the question and the reply of a fold turn.
func goesOnFrom(messages []rollout.Message, t *rollout.Turn) bool {
	if len(messages) < t.Covers || t.Covers == 0 {
		return false
	}
	reply := t.Covers - 1
	for i, m := range t.Fold.Messages[:reply] {
		m.Content = strings.Join(t.Fold.Contents[i], "")
		if !content.Same(m, messages[i]) {
			return false
		}
	}
	isQuoted := len(t.Reply.ToolCalls) == 0 && content.Same(messages[reply], rollout.Assistant(t.Reply.Content))
	return isQuoted || content.Same(messages[reply], *t.Reply)
}
