package serve

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"focus/rollout"
)

// sample returns the backend's reply. After an abort it returns the tokens that the backend has streamed so far.
func (s *Server) sample(ctx context.Context, req Request) (Reply, error) {
	var mu sync.Mutex
	var soFar []Token
	returned := false
	send := req.OnToken
	req.OnToken = func(t Token) {
		mu.Lock()
		defer mu.Unlock()
		// A backend that was cancelled may still finish the token that it was sampling.
		if !returned {
			soFar = append(soFar, t)
			send(t)
		}
	}
	reply, err := s.backend.Generate(ctx, req)
	mu.Lock()
	defer mu.Unlock()
	returned = true
	if err != nil && isAborted(ctx) {
		return abortedReply(soFar), nil
	}
	return reply, err
}

func abortedReply(soFar []Token) Reply {
	return Reply{Tokens: soFar, Finish: rollout.FinishAbort, Cached: -1}
}

// sampleSlowly is like sample, but each token takes Config.PerToken. It samples ahead, so the reply is the one that a
// quick server gives. If other weights are loaded meanwhile, they sample the rest of the reply, as in vLLM.
func (s *Server) sampleSlowly(ctx context.Context, req Request) (Reply, error) {
	var out, ahead Reply
	sampledAt := int64(-1)
	for {
		select {
		case <-time.After(s.config.PerToken):
		case <-ctx.Done():
		}
		if loads := s.weights.loads.Load(); loads != sampledAt && ctx.Err() == nil {
			var err error
			ahead, err = s.sample(ctx, rest(req, out))
			if err != nil {
				return Reply{}, err
			}
			if len(out.Tokens) == 0 {
				out.Cached = ahead.Cached
			}
			sampledAt = loads
		}
		if isAborted(ctx) {
			return abortedReply(out.Tokens), nil
		}
		if err := ctx.Err(); err != nil {
			return Reply{}, err
		}
		if len(ahead.Tokens) > 0 {
			out.Tokens = append(out.Tokens, ahead.Tokens[0])
			req.OnToken(ahead.Tokens[0])
			ahead.Tokens = ahead.Tokens[1:]
		}
		// The backend cannot see a stop string that began before a change of the weights.
		if s.stopStringIn(out, req.Sampling.StopStrings) != "" {
			out.Finish = rollout.FinishStop
			return out, nil
		}
		if len(ahead.Tokens) == 0 {
			out.Finish = ahead.Finish
			return out, nil
		}
	}
}

// rest returns the request for the tokens that follow the beginning of a reply. It streams nothing.
func rest(req Request, begun Reply) Request {
	req.OnToken = func(Token) {}
	n := len(begun.Tokens)
	if n == 0 {
		return req
	}
	req.Prompt = slices.Concat(req.Prompt, begun.ids())
	req.Sampling.MaxTokens -= n
	req.MinTokens = max(0, req.MinTokens-n)
	// The same seed would draw the random numbers of the first tokens again.
	req.Sampling.Seed = rollout.DeriveSeed("serve rest", strconv.FormatInt(req.Sampling.Seed, 10), strconv.Itoa(n))
	return req
}
