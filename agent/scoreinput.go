package agent

import (
	"errors"
	"fmt"
	"slices"

	"focus/internal/turn/giventext"
	"focus/internal/turn/logprobs"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// This file turns a request for a score into the ids that the policy reads.

// scorePass is one forward pass of the policy. It asks for the logprobs of a sequence of ids from a position on.
type scorePass struct {
	ids       rollout.Tokens
	from, top int
	// request is the index of the first [rollout.ScoreRequest] that needs this forward pass.
	request int
	// got has the logprobs that the policy returned, as the log keeps them. Its field IDs is empty.
	got rollout.ScoreResult
}

// name identifies a forward pass by its input. It is a part of the key under which the log keeps the result.
func (p *scorePass) name() string { return fmt.Sprint(p.ids.Hash(), p.ids.Len(), p.from, p.top) }

// scorePart is a forward pass, with the spans in it whose logprobs a request wants. Given text can lie
// between the spans.
type scorePart struct {
	*scorePass
	wanted []rollout.Span
}

// addTo appends the ids and the logprobs of the wanted spans to the result of a request.
func (p scorePart) addTo(s *rollout.ScoreResult) {
	ids := p.ids.From(p.from)
	s.Version = p.got.Version
	for _, span := range p.wanted {
		from, to := span.Start-p.from, span.End-p.from
		s.IDs = append(s.IDs, ids[from:to]...)
		s.Logprobs = append(s.Logprobs, p.got.Logprobs[from:to]...)
		s.TopIDs = append(s.TopIDs, p.got.TopIDs[from*p.top:to*p.top]...)
		s.TopLogprobs = append(s.TopLogprobs, p.got.TopLogprobs[from*p.top:to*p.top]...)
	}
}

// withWanted returns the parts of a request, extended to score the last n of the given ids. The segments of a reply
// share one forward pass, unless its context was rewritten.
func withWanted(parts []scorePart, ids rollout.Tokens, n, top int) []scorePart {
	if n == 0 {
		return parts
	}
	span := rollout.Span{Start: ids.Len() - n, End: ids.Len()}
	if last := len(parts) - 1; last >= 0 && continuesInText(ids.Truncate(span.Start), parts[last].ids) {
		parts[last].ids = ids
		parts[last].wanted = append(parts[last].wanted, span)
		return parts
	}
	return append(parts, scorePart{&scorePass{ids: ids, from: span.Start, top: top}, []rollout.Span{span}})
}

// partsOf returns the forward passes that a request for a score needs. A reply without ids needs none.
func (s Scorer) partsOf(can *policy.Abilities, r rollout.ScoreRequest) (parts []scorePart, err error) {
	if why := faultOf(r); why != "" {
		return nil, invalidScore(why)
	}
	if r.Messages == nil {
		for _, t := range r.Turns {
			parts = withWanted(parts, t.Context, t.Context.Len()-t.PrefixLen, r.Top)
		}
		return parts, nil
	}
	prompt, err := s.promptOf(can, r)
	if _, ofServer := errors.AsType[*policy.Error](err); ofServer {
		// Rendering a picture asks the server for its ids. An error of the server is no fault of the request.
		return nil, err
	}
	if err != nil {
		return nil, invalidScore(err.Error())
	}
	if len(r.Turns) == 0 {
		begun := withText(can, prompt, r.Begin)
		whole := withText(can, begun, r.Text)
		return withWanted(nil, whole, whole.Len()-begun.Len(), r.Top), nil
	}
	for _, t := range r.Turns {
		parts = withWanted(parts, prompt.Append(replyIDsUpTo(t)...), t.Context.Len()-t.PrefixLen, r.Top)
	}
	// Several forward passes alone do not show several replies. One reply needs several too, if a context manager has
	// replaced its end.
	endsReply := func(t *rollout.Turn) bool { return !t.LeavesReplyOpen() }
	if len(parts) > 1 && slices.ContainsFunc(r.Turns[:len(r.Turns)-1], endsReply) {
		return nil, invalidScore("the node has several replies, and only one can follow the messages: pass None, or nil in Go, in their place")
	}
	return parts, nil
}

// faultOf says why the fields of a request for a score do not fit together, or returns "".
func faultOf(r rollout.ScoreRequest) string {
	hasText := r.Begin != "" || r.Text != ""
	switch {
	case r.Top < 0:
		return fmt.Sprintf("Top is %d, and must not be negative", r.Top)
	case hasText && len(r.Turns) > 0:
		return "the reply is either Begin and Text, or Turns: remove one"
	case r.Messages == nil && (hasText || r.NoTools):
		return "nil stands for the prompt of Turns. For a text, or with NoTools, set Messages"
	case r.Messages == nil:
		return ""
	case len(r.Messages) == 0:
		return "the list of messages is empty"
	case r.Messages[len(r.Messages)-1].Role == rollout.RoleAssistant:
		return "the last message is a reply: end the messages before it. To go on from its text, pass that as `begin`"
	}
	return ""
}

func invalidScore(why string) error { return logprobs.InvalidError{Err: errors.New(why)} }

// promptOf renders the messages of a request for a score, with the chat template of the task.
func (s Scorer) promptOf(can *policy.Abilities, r rollout.ScoreRequest) (rollout.Tokens, error) {
	model := s.Policy
	if can.ForTask != nil {
		ofTask, err := can.ForTask(s.Policy, s.Task)
		if err != nil {
			return rollout.Tokens{}, err
		}
		if ofTask != nil {
			model = ofTask
		}
	}
	p, err := model.Prepare(r.Messages, s.toolsOf(r))
	return p.Tokens, err
}

func (s Scorer) toolsOf(r rollout.ScoreRequest) []rollout.ToolSchema {
	switch {
	case r.NoTools:
		return nil
	case r.Tools != nil:
		return r.Tools
	case len(r.Turns) > 0 && r.Turns[0].Fold != nil:
		return r.Turns[0].Fold.Tools
	case len(r.Turns) > 0:
		return r.Turns[0].ToolsOr(s.Tools)
	}
	return s.Tools
}

// withText appends the ids of a text to a sequence. It encodes the text as given text in a reply, so stop tokens and
// image tokens in it are spelt out.
func withText(can *policy.Abilities, ids rollout.Tokens, text string) rollout.Tokens {
	tail, _ := can.Decode(ids.From(max(0, ids.Len()-parser.PromptTail)))
	encoded := giventext.EncodeAfter(tail, text, can.Encode)
	return ids.Append(giventext.SpeltOut(encoded, slices.Concat(can.StopIDs, can.PictureIDs), can.Bytes, can.Encode)...)
}

// continuesInText reports whether a sequence extends an earlier one by text alone. A forward pass can have pictures
// only before the first scored id.
func continuesInText(ids, earlier rollout.Tokens) bool {
	return ids.HasPrefix(earlier) && len(ids.Pictures(earlier.Len())) == 0
}

// replyIDsUpTo returns the ids of a reply from its beginning to the end of the given segment, including
// given ids such as a prefill.
func replyIDsUpTo(t *rollout.Turn) []rollout.TokenID {
	message := t.Reply
	if c := t.Conversation; message == nil && c != nil && c.Messages.Len() > 0 {
		message = new(c.Messages.At(c.Messages.Len() - 1))
	}
	length := 0
	for ; message != nil; message = message.Earlier {
		length += len(message.Sampled)
	}
	whole := t.Unbroken()
	return whole.Context.From(max(0, min(whole.PrefixLen-t.Begun, whole.Context.Len()-length)))
}
