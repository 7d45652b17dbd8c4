package server

import (
	"context"
	"errors"
	"strings"

	"focus/internal/turn/replytext"
	"focus/policy"
	"focus/policy/internal/dialect"
	"focus/rollout"
)

// shortPart is the length of a part of a reply in which the server may miss a stop string. At most so many ids are
// sampled in vain.
const shortPart = 16

// requestToStop asks for the next part of a reply. It shortens the part if the server could miss a stop string in it.
// sofar has the earlier ids of the reply.
func (g *generator) requestToStop(ctx context.Context, conv *conversation, req *dialect.Request, sofar []rollout.TokenID) (dialect.Piece, *replica, error) {
	stops := req.Sampling.StopStrings
	if len(stops) == 0 {
		return g.retrier.request(ctx, conv, req)
	}
	// A server sees only the text that it samples, so it misses "</code>" if the last part has ended with "</".
	if text, _ := g.model.chat().Decode(sofar[max(0, len(sofar)-replytext.LongestStop(stops)):]); replytext.StopBegun(strings.TrimRight(text, "\uFFFD"), stops) {
		req.Max = min(req.Max, shortPart)
	}
	d := dialect.Named(g.served.common.Load().Dialect)
	if g.served.refusesStops.Load() || d != nil && d.MaxStops > 0 && len(stops) > d.MaxStops {
		return g.requestWithoutStops(ctx, conv, req, len(sofar))
	}
	part, from, err := g.retrier.request(ctx, conv, req)
	if kindOf(err) != policy.KindRefused || errors.Is(err, policy.ErrContextFull) || !strings.Contains(strings.ToLower(err.Error()), "stop") {
		return part, from, err
	}
	// vLLM with --tokens-only refuses stop strings. So does SGLang 1.0 without a tokenizer, behind a router.
	part, from, err = g.requestWithoutStops(ctx, conv, req, len(sofar))
	if err == nil {
		g.served.refusesStops.Store(true)
	}
	return part, from, err
}

// requestWithoutStops asks for a part without telling the server the stop strings. The parts grow with the reply,
// so a long reply needs few requests, and a fifth of it at most is sampled in vain.
func (g *generator) requestWithoutStops(ctx context.Context, conv *conversation, req *dialect.Request, sampled int) (dialect.Piece, *replica, error) {
	plain := *req
	plain.Sampling.StopStrings = nil
	plain.Max = min(req.Max, max(shortPart, sampled/4))
	return g.retrier.request(ctx, conv, &plain)
}
