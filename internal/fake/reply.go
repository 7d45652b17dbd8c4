package fake

import (
	"net/http"

	"focus/rollout"
)

// reply writes the completion. If rule is not nil, its fault changes the
// completion.
func (s *Server) reply(w http.ResponseWriter, r *http.Request, sc *scratch, rule *Rule) {
	req, a := &sc.req, &sc.answer
	a.reply = Reply{
		Tokens: make([]rollout.TokenID, 0, min(req.MaxTokens, 64)), Logprobs: make([]float32, 0, min(req.MaxTokens, 64)),
		start: model{h: scramble(s.config.Seed + 1), vocab: uint64(s.config.Vocab), eos: s.config.EOS, pixels: req.pixels(), pad: s.config.Pictures.Pad},
	}
	s.config.Script(req, &a.reply)
	a.reply.settle(req)
	a.honest(s.config.Model, req)
	var fault Fault
	if rule != nil {
		fault = rule.Fault
		a.bend(fault)
	}
	if req.Stream || fault == Streams {
		a.lists = new(lists)
		s.stream(w, r, sc)
		return
	}
	whole := len(a.reply.Tokens)
	if s.compute(r.Context(), req, &a.reply); len(a.reply.Tokens) < whole {
		a.honest(s.config.Model, req)
	}
	// Many requests wait, and few write. So these buffers are few, and stay in the processor's cache.
	out := s.bodies.Get().(*body)
	defer s.bodies.Put(out)
	switch a.lists = &out.lists; {
	case r.URL.Path == sglangPath:
		out.text = s.appendSGLang(out.text[:0], a)
	case req.generate:
		out.text = s.appendGenerated(out.text[:0], a)
	default:
		out.text = s.appendCompletion(out.text[:0], a)
	}
	switch fault {
	case ResetDuring:
		w.Header().Set("Content-Length", "1000000")
		_, _ = w.Write(out.text[:len(out.text)/2])
		_ = http.NewResponseController(w).Flush()
		reset(w)
		return
	case StallDuring:
		_, _ = w.Write(out.text[:len(out.text)/2])
		_ = http.NewResponseController(w).Flush()
		s.stall(r.Context())
	case CutJSON:
		out.text = out.text[:len(out.text)/2]
	}
	s.count(a)
	send(w, http.StatusOK, out.text)
}

// count is called before the last byte is sent, so that a client that has read
// a reply finds it counted.
func (s *Server) count(a *answer) {
	s.counters.answered.Add(1)
	s.counters.prompt.Add(int64(len(a.req.Prompt)))
	s.counters.cached.Add(int64(a.reply.Cached))
	s.counters.sampled.Add(int64(len(a.reply.Tokens)))
}

// body has the buffers in which a reply is written.
type body struct {
	text  []byte
	lists lists
}
