package server

import (
	"context"
	"errors"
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
func (g *generator) requestToStop(ctx context.Context, conv *conversation, o *dialect.Request, sofar []rollout.TokenID) (dialect.Piece, *replica, error) {
	stops := o.Sampling.StopStrings
	if len(stops) == 0 {
		return g.retrier.request(ctx, conv, o)
	}
	// A server sees only the text that it samples, so it misses "</code>" if the last part has ended with "</".
	if text, _ := g.model.chat().Decode(sofar[max(0, len(sofar)-replytext.LongestStop(stops)):]); replytext.StopBegun(strings.TrimRight(text, "\uFFFD"), stops) {
		o.Max = min(o.Max, shortPart)
	}
	d := dialect.Named(g.served.common.Load().Dialect)
	if g.served.refusesStops.Load() || d != nil && d.MaxStops > 0 && len(stops) > d.MaxStops {
		return g.requestUnwatched(ctx, conv, o, len(sofar))
	}
	part, from, err := g.retrier.request(ctx, conv, o)
	if kindOf(err) != policy.KindRefused || errors.Is(err, policy.ErrContextFull) || !strings.Contains(strings.ToLower(err.Error()), "stop") {
		return part, from, err
	}
	// vLLM with --tokens-only refuses stop strings. So does SGLang 1.0 without a tokenizer, behind a router.
	part, from, err = g.requestUnwatched(ctx, conv, o, len(sofar))
	if err == nil {
		g.served.refusesStops.Store(true)
	}
	return part, from, err
}

// requestUnwatched asks for a part without telling the server the stop strings. The parts grow with the reply,
// so a long reply needs few requests, and a fifth of it at most is sampled in vain.
func (g *generator) requestUnwatched(ctx context.Context, conv *conversation, o *dialect.Request, sampled int) (dialect.Piece, *replica, error) {
	plain := *o
	plain.Sampling.StopStrings = nil
	plain.Max = min(o.Max, max(shortPart, sampled/4))
	return g.retrier.request(ctx, conv, &plain)
}
