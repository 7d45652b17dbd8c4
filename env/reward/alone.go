package reward

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"focus/env/internal/timelimit"
	"focus/internal/fault/blame"
	"focus/rollout"
)

// fault says why a request got no scores.
type fault struct {
	*rollout.Failure
	// again says that the same request may work later.
	again bool
	// sample says that one of the samples can be the reason.
	sample bool
}

// ask gets the scores of all samples in one request. If one of the samples may have broken it,
// ask sends a request for each one alone, so that only the bad one has no score.
func ask(samples []Sample, compares bool, request func([]Sample) ([]Score, *fault)) []Score {
	if len(samples) == 0 {
		return nil
	}
	scores, f := request(samples)
	if f == nil {
		return scores
	}
	if !f.apart(samples, compares) {
		return allFailed(len(samples), f.Failure)
	}
	out := make([]Score, len(samples))
	var all sync.WaitGroup
	for i := range samples {
		all.Go(func() { out[i] = ask(samples[i:i+1], compares, request)[0] })
	}
	all.Wait()
	return out
}

// apart reports whether to ask for each sample alone. A reward that compares the samples would
// then give wrong scores.
func (f *fault) apart(samples []Sample, compares bool) bool {
	return f.sample && len(samples) > 1 && !compares
}

// inTime sends a request with a time limit, and sends it again if other requests may have made it
// late. An answer counts, however late it is.
func inTime(ctx context.Context, g *timelimit.Gate, samples []Sample, limit time.Duration, send func(context.Context) error) error {
	call := timelimit.Call{Input: []byte(string(samples[0].Task.ID) + said(samples).Said), Limit: limit}
	for {
		var err error
		_, stopped := g.Run(ctx, call, func(ctx context.Context) { err = send(ctx) })
		if !errors.Is(stopped, timelimit.ErrCrowded) {
			return cmp.Or(stopped, err)
		}
		if err == nil {
			return nil
		}
	}
}

// said returns what the model wrote in the samples.
func said(samples []Sample) blame.Model {
	var b strings.Builder
	for _, s := range samples {
		b.WriteString(cmp.Or(s.Text, s.Answer()))
	}
	return blame.Model{Said: b.String()}
}
