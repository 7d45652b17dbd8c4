package server

import (
	"context"
	"errors"
	"slices"
	"strings"

	"focus/internal/replytext"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// shortPart is the length of a part in which the server cannot see a stop string. At most so many ids are
// sampled in vain.
const shortPart = 16

// requestToStop is [Policy.request] for the next part of a reply with stop strings. sofar has its earlier ids.
func (p *Policy) requestToStop(ctx context.Context, conv *conversation, o *dialect.Request, sofar []rollout.TokenID) (dialect.Piece, *replica, error) {
	stops := o.Sampling.StopStrings
	if len(stops) == 0 {
		return p.request(ctx, conv, o)
	}
	// A server sees only the text that it samples, so it misses "</code>" if the last part has ended with "</".
	if text, _ := p.Decode(sofar[max(0, len(sofar)-replytext.LongestStop(stops)):]); replytext.StopBegun(strings.TrimRight(text, "\uFFFD"), stops) {
		o.Max = min(o.Max, shortPart)
	}
	d := dialect.Named(p.server.Load().Dialect)
	if p.refusesStops.Load() || d != nil && d.MaxStops > 0 && len(stops) > d.MaxStops {
		return p.requestUnwatched(ctx, conv, o, len(sofar))
	}
	part, from, err := p.request(ctx, conv, o)
	if kindOf(err) != policy.KindRefused || errors.Is(err, policy.ErrContextFull) || !strings.Contains(strings.ToLower(err.Error()), "stop") {
		return part, from, err
	}
	// vLLM with --tokens-only refuses stop strings. So does SGLang 1.0 without a tokenizer, behind a router.
	part, from, err = p.requestUnwatched(ctx, conv, o, len(sofar))
	if err == nil {
		p.refusesStops.Store(true)
	}
	return part, from, err
}

// requestUnwatched asks for a part without telling the server the stop strings. The parts grow with the reply,
// so a long reply needs few requests, and a fifth of it at most is sampled in vain.
func (p *Policy) requestUnwatched(ctx context.Context, conv *conversation, o *dialect.Request, sampled int) (dialect.Piece, *replica, error) {
	plain := *o
	plain.Sampling.StopStrings = nil
	plain.Max = min(o.Max, max(shortPart, sampled/4))
	return p.request(ctx, conv, &plain)
}

// withoutDeadlyStops leaves out the stop strings for a server without a tokenizer, because they end the scheduler
// of SGLang 0.5.12. A request still has them if such a server has joined while it waited.
func (s *probeResult) withoutDeadlyStops(o *dialect.Request) *dialect.Request {
	if !s.id.NoTokenizer {
		return o
	}
	plain := *o
	plain.Sampling.StopStrings = nil
	return &plain
}

// hasStopString reports whether the last n of ids complete one of the stop strings.
func (p *Policy) hasStopString(ids []rollout.TokenID, n int, stops []string) bool {
	if len(stops) == 0 {
		return false
	}
	text, _ := p.Decode(ids[max(0, len(ids)-n-replytext.LongestStop(stops)):])
	return replytext.HasStop(text, stops)
}

// settleStop marks a part that a stop string has ended as unfinished. [Policy.Generate] then looks for the string
// itself, and goes on if the server has read another text in these ids. Some servers do not say what has ended a reply.
func (p *Policy) settleStop(part *dialect.Piece, o *dialect.Request) {
	stops := o.Sampling.StopStrings
	if len(stops) == 0 || part.Finish != rollout.FinishStop || slices.Contains(o.Sampling.StopIDs, part.Matched) {
		return
	}
	if part.Matched < 0 || p.hasStopString(part.IDs, len(part.IDs), stops) {
		part.Finish = rollout.FinishLength
		part.Matched = -1
	}
}
