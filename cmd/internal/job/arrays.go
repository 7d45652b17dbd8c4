package job

import (
	"context"

	"focus/internal/batch/wiring"
	"focus/rollout"
)

// paramsWithTop returns the sampling parameters of the replies that are trained, which also ask for top logprobs.
func (s Sampling) paramsWithTop() rollout.SamplingParams {
	sp := s.params()
	sp.TopLogprobs = s.TopLogprobs
	return sp
}

// arrays returns the names of the per-token arrays that each request to the policy asks for.
func (c *Config) arrays() []string { return wiring.Arrays(c.Arrays, c.Sampling.params()) }

// checkArrays refuses a policy that cannot return the per-token arrays that the job's keys `arrays` and
// `sampling.top_logprobs` ask for.
func (m *OpenModel) checkArrays(ctx context.Context, c *Config) error {
	sp := c.Sampling.paramsWithTop()
	sp.Arrays = c.arrays()
	err := wiring.CheckArrays(ctx, m.Can, sp)
	switch {
	case len(sp.Arrays) > 0 && sp.TopLogprobs > 0:
		return wiring.Under("arrays and sampling.top_logprobs", err)
	case len(sp.Arrays) > 0:
		return wiring.Under("arrays", err)
	case sp.TopLogprobs > 0:
		return wiring.Under("sampling.top_logprobs", err)
	}
	return c.Policy.Under(err)
}

// checkFoldSampling refuses a policy that cannot return top logprobs for the folds of a source.
func (l *Live) checkFoldSampling(ctx context.Context) error {
	for _, s := range l.Sources {
		if err := wiring.CheckFoldSampling(ctx, l.Model.Can, s.agent); err != nil {
			return s.Plan.withSourceName(s.Plan.Config.underContext(err))
		}
	}
	return nil
}
