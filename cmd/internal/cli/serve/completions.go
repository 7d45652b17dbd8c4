package serve

import (
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"net/http"

	"golang.org/x/sync/errgroup"

	"focus/rollout"
)

// completions answers POST /v1/completions.
func (s *Server) completions(w http.ResponseWriter, r *http.Request) {
	f := s.body(w, r)
	if f == nil {
		return
	}
	o, bad := s.read(f)
	if bad != nil {
		s.refuse(w, r, bad)
		return
	}
	if o.id = requestID(r, f); f.err != nil {
		s.refuse(w, r, f.err)
		return
	}
	if !s.gate.enter(o.total()) {
		s.metrics.rejected.WithLabelValues("max_num_queued_reqs").Add(float64(o.total()))
		s.refuse(w, r, overloaded("the queue is full"))
		return
	}
	if o.stream.on {
		s.stream(w, r, o)
		return
	}
	results, err := s.generate(r.Context(), o, nil)
	if err != nil {
		s.refuse(w, r, s.blame(r.Context(), err))
		return
	}
	s.write(w, http.StatusOK, s.assemble(o, results))
}

// blame returns the response to the client for an error in a sequence.
func (s *Server) blame(ctx context.Context, err error) *apiError {
	if ctx.Err() != nil {
		return overloaded("the request was cancelled")
	}
	s.config.Log.Error("generate", "error", err)
	return internal(err)
}

// requestID returns the id in the header or in the body, or a random one.
func requestID(r *http.Request, f *fields) string {
	if id := r.Header.Get("X-Request-Id"); id != "" {
		return "cmpl-" + id
	}
	if id := f.text("request_id"); id != "" {
		return "cmpl-" + id
	}
	return "cmpl-" + rand.Text()
}

// result is the result of one sequence.
type result struct {
	reply Reply
	// scores has the logprobs of the prompt, for the first choice of a prompt, if they were
	// asked for.
	scores []Token
}

// generate runs all sequences of o and waits for them. If one fails, the others are cancelled. sink
// gets each token; it may be nil.
func (s *Server) generate(ctx context.Context, o *order, sink func(int, Token)) ([]result, error) {
	results := make([]result, o.total())
	group, ctx := errgroup.WithContext(ctx)
	for i := range results {
		group.Go(func() (err error) {
			defer s.gate.leave()
			defer func() {
				if p := recover(); p != nil {
					err = fmt.Errorf("backend panicked: %v", p)
				}
			}()
			results[i], err = s.sequence(ctx, o, i, sink)
			return err
		})
	}
	return results, group.Wait()
}

func (s *Server) sequence(ctx context.Context, o *order, i int, sink func(int, Token)) (result, error) {
	var res result
	start := s.config.Now()
	req := s.request(o, i)
	first := true
	req.OnToken = func(t Token) {
		if first {
			first = false
			s.metrics.firstToken.Observe(s.config.Now().Sub(start).Seconds())
		}
		if sink != nil {
			sink(i, t)
		}
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	q := &openSequence{name: fmt.Sprintf("%s-%d", o.id, i/o.n)}
	if !o.scores() {
		q.abort = abort
	}
	s.open.add(q)
	defer s.open.remove(q)
	run := func() error {
		s.metrics.queued.Observe(s.config.Now().Sub(start).Seconds())
		var err error
		if i%o.n == 0 && o.scores() {
			res.scores, err = s.score(ctx, o, req.Prompt)
			if err != nil {
				return fmt.Errorf("score prompt: %w", err)
			}
		}
		if s.config.PerToken > 0 && !o.isCheck() {
			res.reply, err = s.sampleSlowly(ctx, req)
		} else {
			res.reply, err = s.sample(ctx, req)
		}
		return err
	}
	err := q.awaitResume(ctx)
	if err == nil {
		err = s.gate.run(ctx, run)
	}
	if err != nil && isAborted(ctx) {
		return result{reply: abortedReply(nil)}, nil // it was still waiting
	}
	if err == nil {
		err = s.check(req, res.reply)
	}
	if err != nil {
		return res, err
	}
	s.metrics.finished(len(req.Prompt), res.reply, s.config.Now().Sub(start))
	return res, nil
}

// scores reports whether the reply contains the logprobs of the prompt.
func (o *order) scores() bool {
	return !o.stream.on && (o.promptLogprobs || o.echo && o.logprobs >= 0)
}

// isCheck reports whether the request scores or echoes a prompt, or has several prompts. Clients check a server's weights
// with such requests. If they were slow, they would hide an update that comes too late.
func (o *order) isCheck() bool { return o.scores() || o.echo || len(o.prompts) > 1 }

// check refuses a reply of the backend that breaks the rules of [Backend].
func (s *Server) check(req Request, rep Reply) error {
	if len(rep.Tokens) > req.Sampling.MaxTokens {
		return fmt.Errorf("backend sampled %d ids, asked for at most %d", len(rep.Tokens), req.Sampling.MaxTokens)
	}
	for i, t := range rep.Tokens {
		if math.IsNaN(float64(t.Logprob)) {
			return fmt.Errorf("backend gave no logprob for id %d at %d", t.ID, i)
		}
	}
	if rep.Finish != rollout.FinishStop {
		return nil
	}
	if !rep.endsWithStopID(req.Sampling.StopIDs) && s.stopStringIn(rep, req.Sampling.StopStrings) == "" {
		return fmt.Errorf("backend stopped without a stop id")
	}
	return nil
}
