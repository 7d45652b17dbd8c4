package contexts

import (
	"context"
	"errors"
	"slices"

	"focus/policy"
	"focus/rollout"
)

// errNotInPlace says that the notes cannot be asked for at the end of the task's conversation, so the fold must quote a
// transcript instead. Nothing was sampled.
var errNotInPlace = errors.New("the notes cannot be asked for in place")

// askInPlace asks for notes by appending a request to the conversation of the task. It returns [errNotInPlace] unless
// the training sequence has room for the given number of tokens.
func (q *inquiry) askInPlace(ctx context.Context, request string, tokens int) (rollout.State, error) {
	c := q.c
	last, live := c.liveConversation()
	messages := append(slices.Clip(live), rollout.User(request))
	tools := c.Tools
	if last != nil && last.ToolChanges != c.Rollout.ToolChanges {
		tools = last.Tools // the notes continue its ids, which show the tools from before the change
	}
	first, err := appendTo(last, messages, tools, c.Agent)
	if _, refused := errors.AsType[*policy.TemplateError](err); refused {
		return rollout.State{}, errNotInPlace
	}
	if err != nil {
		return rollout.State{}, err
	}
	if c.MaxSequence > 0 && first.Tokens.Len()+tokens > c.MaxSequence {
		return rollout.State{}, errNotInPlace
	}
	q.env.shown = tools
	q.prompts = appending{first: first}
	q.inPlace = true
	end, err := q.ask(ctx, messages)
	if err == nil && refusedAsTooLong(end) {
		// The server has refused the request, so the context length is unknown, or smaller than the policy says.
		return rollout.State{}, errNotInPlace
	}
	return end, err
}

// liveConversation returns the rollout's last turn, and the conversation as that turn has read it, followed by the
// messages since. The turn is nil if the conversation does not go on from its reply.
//
// An earlier manager of a list may just have masked old results. No prompt has had the masked conversation yet, so it
// would cost a prefill and a training sequence only for the notes. The model has read those results anyway.
func (c *Compaction) liveConversation() (*rollout.Turn, []rollout.Message) {
	var last *rollout.Turn
	for t := range c.Rollout.History() {
		last = t
		break
	}
	if last == nil || last.Covers == 0 || len(last.Sampled()) == 0 {
		return nil, c.Messages
	}
	// After any rewrite except masking, the old conversation is not used: that rewrite may have removed something that
	// the notes must not have.
	turns := len(c.Rollout.Given) + c.Rollout.Len()
	for r := range c.Rollout.Rewrites.Backward() {
		if r.At == turns && r.Effect != effectMasked {
			return nil, c.Messages
		}
	}
	read, _ := c.Rollout.Conversation(last.ContextVersion)
	return last, append(read.Truncate(last.Covers).AppendTo(nil), c.Messages[last.Covers:]...)
}

// appending is the context manager of a fold whose prompts continue the ids of the task's conversation.
type appending struct {
	Base
	first policy.Prompt
	// after counts the turns that the fold already has when its first prompt is sent.
	after int
}

func (m appending) Prepare(rs rollout.State, a Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	if rs.Len() == m.after {
		return m.first, nil
	}
	return appendTo(continued(rs), rs.Messages.AppendTo(nil), tools, a)
}

// appendTo renders a prompt that continues the exact ids of a turn, also where the template would drop old reasoning.
// Without a turn it renders all messages.
func appendTo(last *rollout.Turn, messages []rollout.Message, tools []rollout.ToolSchema, a Agent) (policy.Prompt, error) {
	can := a.Abilities()
	switch {
	case last != nil && can.Append != nil:
		return can.Append(last, messages, tools)
	case last != nil && can.Continue != nil:
		return can.Continue(last, messages, tools)
	}
	return a.Policy().Prepare(messages, tools)
}
