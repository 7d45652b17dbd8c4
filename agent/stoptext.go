package agent

import (
	"context"
	"errors"
	"slices"
	"sort"
	"strings"

	"focus/internal/turn/content"
	"focus/internal/turn/replytext"
	"focus/parser"
	"focus/policy"
	"focus/rollout"
)

// stopHit is the place where a stop string or a loop ends a reply or a segment. The zero value means that
// nothing ends it.
type stopHit struct {
	stop string
	// kept counts the sampled ids up to the one that completes the stop string. dropped counts the ids after it.
	kept, dropped int
	// beyond is how many bytes of the last kept id lie behind the stop string: 1 for "</code>" and the id ">\n".
	beyond int
	// endsSegment says that the string ends only a segment, and that the reply goes on. The field stop is then empty.
	endsSegment bool
	// looped says that a loop ends the reply before any stop string does. The other fields are then zero.
	looped bool
}

// stopSearch looks for the stop strings of one request.
type stopSearch struct {
	decode func([]rollout.TokenID) (string, []int)
	stops  []string
	// segmentStops are the strings that end a segment. Unlike stop strings, they also count in the reasoning.
	segmentStops []string
	tags         parser.Reasoning
	// before has the ids of the reply so far, also those that a manager has removed from the prompt.
	before []rollout.TokenID
	// prefill counts the given ids at the beginning of the reply, which the model has not sampled.
	prefill int
	// thinking says that the prompt has opened the reasoning, so the reply begins inside it.
	thinking bool
}

// newStopSearch prepares the search for the stop strings of a request, in the reply so far and in the new ids.
func (x *exchange) newStopSearch() *stopSearch {
	a, o := x.agent, x.open
	reader := a.wholeParser()
	if !a.can.ExactTokens {
		// A chat API's reply is encoded with its reasoning between the usual tags, whatever the job's parser expects.
		reader = parser.Text()
	}
	search := &stopSearch{
		decode:   a.can.Decode,
		stops:    x.Stop,
		tags:     parser.ReasoningOf(reader),
		before:   o.soFar(),
		prefill:  o.prefill,
		thinking: parser.Thinks(reader, a.promptTail(o.ids.Truncate(o.start))),
	}
	if a.cfg.question != nil && o.prefill > 0 {
		// A context manager's question that continues the reasoning must be able to stop inside it.
		search.tags = parser.Reasoning{}
	}
	if x.segments != nil {
		search.segmentStops = x.segments.Stop
	}
	return search
}

// find returns the first stop string that ends the reply or a segment in a completion. reasons says that the completion
// ends inside the reasoning.
func (s *stopSearch) find(c *rollout.Completion) (hit stopHit, reasons bool) {
	ids := c.Tokens
	// The text of the stop id is no part of the reply: the stop string "<" must not match in "<|im_end|>".
	if n := len(ids); n > 0 && ids[n-1] == c.Matched {
		ids = ids[:n-1]
	}
	ids = slices.Concat(s.before, ids)
	text, ends := s.decode(ids)
	hit, reasons = s.findReplyEnd(ids, text, ends)
	from := endOf(ends, s.prefill)
	if end := segmentEnd(text[from:], endOf(ends, len(s.before))-from, s.segmentStops); end >= 0 {
		// If one id completes both a stop string and a string that ends a segment, the whole reply is over.
		if kept := sort.SearchInts(ends, from+end) + 1 - len(s.before); hit.stop == "" || kept < hit.kept {
			hit = stopHit{kept: kept, endsSegment: true}
		}
	}
	if hit.kept > 0 {
		hit.dropped = len(c.Tokens) - hit.kept
	}
	return hit, reasons
}

// findReplyEnd returns the first stop string that ends the whole reply, and ignores strings that end only a segment.
// ids, text and ends describe the whole reply so far.
func (s *stopSearch) findReplyEnd(ids []rollout.TokenID, text string, ends []int) (hit stopHit, reasons bool) {
	from, ok := s.answerStart(text)
	if !ok {
		return stopHit{}, true
	}
	seen := endOf(ends, len(s.before))
	if from > 0 {
		// The line breaks after the reasoning are not in the answer, so the stop string "\n\n" does not match them.
		seen = max(seen, len(text)-len(strings.TrimLeft(text[from:], "\r\n")))
	}
	// A stop string in the prefill does not count, because a server looks only at what it samples. But a string may
	// begin in one segment and end in the next.
	from = max(from, endOf(ends, s.prefill))
	stop, end := replytext.FirstStop(text[from:], seen-from, s.stops)
	if stop == "" {
		return stopHit{}, false
	}
	// The id that completes the string stays whole. To encode a part of it would make an id that the model never sampled.
	end += from
	n := sort.SearchInts(ends, end) + 1
	keptText, _ := s.decode(ids[:n])
	kept := n - len(s.before)
	return stopHit{stop: stop, kept: kept, beyond: len(keptText) - end}, false
}

// answerStart returns where the text after the reasoning begins, and false if the reasoning has not ended. Stop
// strings count only from there: a model that thinks "I will end with </code>" has not written its code yet.
func (s *stopSearch) answerStart(text string) (int, bool) {
	reasons := s.thinking || strings.HasPrefix(strings.TrimSpace(text), s.tags.Open)
	if s.tags.Close == "" || !reasons {
		return 0, true
	}
	at := strings.Index(text, s.tags.Close)
	if at < 0 {
		return 0, false
	}
	return at + len(s.tags.Close), true
}

// segmentEnd returns the end of the first match of stops that ends after the offset seen in the text of a reply, or -1.
// Two matches never overlap, so "\n\n\n" is one blank line also if it comes in three ids.
func segmentEnd(text string, seen int, stops []string) int {
	at := 0
	for at <= seen {
		stop, end := replytext.FirstStop(text[at:], 0, stops)
		if stop == "" {
			return -1
		}
		at += end
	}
	return at
}

// endOf returns the offset in a decoded text at which its first n ids end.
func endOf(ends []int, n int) int {
	if n == 0 {
		return 0
	}
	return ends[n-1]
}

// sampleToStop samples a reply, and ends it at the id that completes its first stop string or loop. A policy can stop
// later than that, or not at all. It can also stop at a string that does not count; the reply then goes on.
// If the reply reasons freely, sampleToStop raises the limit in sp by the ids of the reasoning.
func (x *exchange) sampleToStop(ctx context.Context, from Replies, sp *rollout.SamplingParams) (rollout.Completion, stopHit, error) {
	c, err := from.Generate(ctx, x.Prompt, *sp)
	if err != nil {
		return c, stopHit{}, err
	}
	isStretched := func() bool {
		return x.reasonsFreely() && c.Finish == rollout.FinishLength && len(c.Tokens) >= sp.MaxTokens
	}
	if len(sp.StopStrings) == 0 && !isStretched() {
		x.cutAtPictureToken(&c)
		looped := x.cutAtLoop(&c)
		return c, stopHit{looped: looped}, nil
	}
	search := x.newStopSearch()
	for {
		// The reply is cut at a sampled image token first. A stop string before that token still counts, because a
		// server that stops at the string never samples the token.
		x.cutAtPictureToken(&c)
		looped := x.cutAtLoop(&c)
		hit, reasons := search.find(&c)
		// If one id completes both a loop and a string that ends a segment, the whole reply is over.
		if looped && hit.stop == "" && hit.dropped == 0 {
			return c, stopHit{looped: true}, nil
		}
		if hit.stop != "" || hit.endsSegment {
			keepFirst(&c, x.Prompt.Tokens.Len(), hit.kept)
			if hit.endsSegment {
				c.Finish = rollout.FinishLength
			}
			return c, hit, nil
		}
		stoppedEarly := c.Finish == rollout.FinishStop && c.Matched < 0 && len(sp.StopStrings) > 0
		if !stoppedEarly && !isStretched() {
			return c, stopHit{}, nil
		}
		if x.reasonsFreely() {
			sp.MaxTokens = max(len(c.Tokens), x.limitAfterReasoning(search, c.Tokens))
		}
		// The server has stopped at a string or a limit that does not count. The reply counts as truncated, unless there
		// is room to sample the rest.
		c.Finish = rollout.FinishLength
		next := content.RestOfReply(*sp, &c)
		if next.MaxTokens < 1 {
			return c, stopHit{}, nil
		}
		if reasons && len(sp.StopStrings) > 0 {
			// Inside the reasoning, the server stops only at the closing tag or at the end of a segment. With the stop
			// string "\n", each line of the reasoning would otherwise cost a request.
			next.StopStrings = append([]string{search.tags.Close}, search.segmentStops...)
		}
		prompt := policy.Prompt{Tokens: x.Prompt.Tokens.Append(c.Tokens...), Covers: x.Prompt.Covers, Exact: true}
		part, err := from.Generate(ctx, prompt, next)
		if errors.Is(err, policy.ErrContextFull) {
			// The reply has reached the context length, so it stays truncated.
			return c, stopHit{}, nil
		}
		if err != nil {
			return c, stopHit{}, err
		}
		if len(part.Tokens) == 0 {
			return c, stopHit{}, &policy.Error{Kind: policy.KindBadReply, Server: part.Server, Detail: "the rest of a reply has no ids"}
		}
		c = content.JoinReply(c, part)
	}
}

// keepFirst ends a reply after its first n ids, as a stop string does.
func keepFirst(c *rollout.Completion, promptLen, n int) {
	*c = content.FirstOfReply(*c, promptLen, n)
	c.Finish = rollout.FinishStop
}

// cutText ends the text that the parser reads before the stop string, or after it if the request keeps it.
// The ids stay, so the last of them may have no text left.
func (r *Request) cutText(reply *parser.Reply, hit stopHit) {
	if hit.stop == "" {
		return
	}
	end := len(reply.Text) - hit.beyond
	if !r.KeepStop {
		end -= len(hit.stop)
	}
	end = max(0, end)
	reply.Text = reply.Text[:end]
	for i := range reply.Ends {
		reply.Ends[i] = min(reply.Ends[i], end)
	}
}
