package dataset

import (
	"slices"
	"unicode/utf8"

	"github.com/goccy/go-json"

	"focus/rollout"
)

// checkSpans checks that the spans cover the row without gaps and follow its
// branch.
func checkSpans(s *Sample, say say) {
	if len(s.Spans) == 0 {
		if len(s.TokenIDs) > 0 {
			say(ErrSpan, NoTurn, "no spans for %d tokens", len(s.TokenIDs))
		}
		return
	}
	if s.Spans[0].Start != 0 {
		say(ErrSpan, NoTurn, "the first span starts at %d", s.Spans[0].Start)
		return
	}
	at := 0
	for i, span := range s.Spans {
		end := s.SpanEnd(i)
		if end <= span.Start || int(end) > len(s.TokenIDs) {
			say(ErrSpan, NoTurn, "span %d is [%d, %d) in a row of %d", i, span.Start, end, len(s.TokenIDs))
			return
		}
		if span.Kind == rollout.PieceBase && i > 0 {
			say(ErrSpan, NoTurn, "span %d is %s, which only the first may be", i, span.Kind)
		}
		want := int8(0)
		switch span.Kind {
		case rollout.PieceGenerated:
			want = 1
		case rollout.PieceBase, rollout.PieceObservation:
		default:
			say(ErrSpan, NoTurn, "span %d has the unknown kind %q", i, span.Kind)
		}
		if off := indexOther(s.SampledMask[span.Start:end], want); off >= 0 {
			say(ErrSpan, NoTurn, "span %d is %s, and sampled_mask at %d is %d", i, span.Kind, int(span.Start)+off, 1-want)
			return
		}
		next := slices.Index(s.Branch[at:], span.Node)
		if next < 0 {
			say(ErrSpan, NoTurn, "span %d is of node %d, which is not next on branch %v", i, span.Node, s.Branch)
			return
		}
		at += next
	}
}

// indexOther returns the position of the first item that is not want, or −1.
func indexOther(mask []int8, want int8) int {
	if countOf(mask, want) == len(mask) {
		return -1
	}
	return slices.IndexFunc(mask, func(m int8) bool { return m != want })
}

// checkPrefixes checks the prefix hash of each turn.
func checkPrefixes(s *Sample, say say) {
	sent, end := newPrefixHash(), 0
	for i, t := range s.Info.Turns {
		if t.At < end {
			return // checkTurns reports it
		}
		sent.extend(s.TokenIDs[sent.n:t.At])
		for sent.pictures < len(s.Pictures) && int(s.Pictures[sent.pictures].Start) < t.At {
			sent.addPicture(s.Pictures[sent.pictures])
		}
		if got := sent.hex(); got != t.Prefix {
			say(ErrPrefix, i, "the %d tokens before it have the hash %s, but it was sampled after tokens with the hash %s", t.At, got, t.Prefix)
		}
		end = t.At + t.N
	}
}

// checkTurns checks that turns, spans and masks agree.
func checkTurns(s *Sample, say say) {
	end, sampled := 0, 0
	for i, t := range s.Info.Turns {
		if t.At < end {
			say(ErrSpan, i, "starts at %d, inside the turn before it", t.At)
			return
		}
		if end = t.At + t.N; indexOther(s.SampledMask[t.At:end], 1) >= 0 {
			say(ErrMask, i, "tokens [%d, %d) are not all sampled", t.At, end)
		}
		if t.N > 0 && indexOther(s.LossMask[t.At:end], s.LossMask[t.At]) >= 0 {
			say(ErrMask, i, "loss_mask is 1 on only a part of tokens [%d, %d)", t.At, end)
		}
		if (t.Sampling == nil) != (s.Sampling != nil) {
			say(ErrIdentity, i, "its sampling parameters must be set if those of the row are null, and only then")
		}
		sampled += t.N
	}
	if total := countOf(s.SampledMask, 1); total != sampled {
		say(ErrMask, NoTurn, "%d tokens are sampled and the turns have %d", total, sampled)
	}
	checkTurnSpans(s, say)
}

// checkTurnSpans checks that each generated span lies within one turn of the
// same node.
func checkTurnSpans(s *Sample, say say) {
	k := 0
	for i, span := range s.Spans {
		if span.Kind != rollout.PieceGenerated {
			continue
		}
		for k < len(s.Info.Turns) && s.Info.Turns[k].At+s.Info.Turns[k].N <= int(span.Start) {
			k++
		}
		if k == len(s.Info.Turns) {
			say(ErrSpan, NoTurn, "span %d at %d belongs to no turn", i, span.Start)
			return
		}
		t := s.Info.Turns[k]
		if t.Node != span.Node || t.At > int(span.Start) || int(s.SpanEnd(i)) > t.At+t.N {
			say(ErrSpan, k, "span %d [%d, %d) of node %d does not lie in the turn's [%d, %d) of node %d",
				i, span.Start, s.SpanEnd(i), span.Node, t.At, t.At+t.N, t.Node)
			return
		}
	}
}

// checkText checks that all text is UTF-8 and that messages and tools are JSON. Not all
// Arrow readers check this.
func checkText(s *Sample, say say) {
	texts := [][]byte{[]byte(s.RolloutID), []byte(s.GroupID), []byte(s.TaskID), []byte(s.TreeID), s.Messages, s.Tools}
	for _, span := range s.Spans {
		if !utf8.ValidString(string(span.Tag)) || !utf8.ValidString(string(span.Version)) {
			texts = append(texts, []byte(span.Tag), []byte(span.Version))
		}
	}
	for _, t := range texts {
		if !utf8.Valid(t) {
			say(ErrText, NoTurn, "%q is not UTF-8", t)
			return
		}
	}
	if s.Messages != nil && !json.Valid(s.Messages) {
		say(ErrText, NoTurn, "messages is not JSON")
	}
	if s.Tools != nil && !json.Valid(s.Tools) {
		say(ErrText, NoTurn, "tools is not JSON")
	}
}
