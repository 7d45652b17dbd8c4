package doctor

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"focus/internal/client/sampler"
	"focus/policy"
	"focus/rollout"
)

// SamplerReport has the figures of one server's sampler.
type SamplerReport struct {
	Server string           `json:"server"`
	Tests  []sampler.Result `json:"tests"`
	// Speed is measured only in a rehearsal, and only on the first server.
	Speed *sampler.Speed `json:"speed,omitempty"`

	trusted bool
}

// samplersOf returns the servers of a policy, or else the policy itself if it can score.
func samplersOf(ctx context.Context, p policy.Policy) []sampler.Server {
	can := p.Abilities()
	if servers := can.Control().Samplers(ctx); servers != nil {
		return servers
	}
	if can.ScoreTop == nil || can.EncodePrompt == nil {
		return nil
	}
	sample := func(ctx context.Context, prompt rollout.Tokens, sp rollout.SamplingParams) (rollout.Completion, error) {
		return p.Generate(ctx, policy.Prompt{Tokens: prompt}, sp)
	}
	score := func(ctx context.Context, prompt rollout.Tokens, ids []rollout.TokenID) ([]sampler.Position, error) {
		s, err := can.ScoreTop(ctx, prompt, ids, sampler.Ranks)
		if err != nil {
			return nil, err
		}
		return sampler.Positions(ids, s.Logprobs, s.TopIDs, s.TopLogprobs), nil
	}
	return []sampler.Server{{Name: can.Description.Kind, Encode: can.EncodePrompt, Seeded: sample, Score: score}}
}

// examineSamplers tests all servers at once. Temperature 1 without truncation shows most, so it comes first.
// Then follows sp, because a server may take another sampler for it.
func examineSamplers(ctx context.Context, servers []sampler.Server, sp rollout.SamplingParams) []SamplerReport {
	differs := sp.Temperature != 1 || sp.Truncates()
	greedy := sp.Temperature == 0 || sp.TopK == 1
	reports := make([]SamplerReport, len(servers))
	var group sync.WaitGroup
	for i, s := range servers {
		group.Go(func() {
			tests := []sampler.Result{sampler.Examine(ctx, s, rollout.DefaultSampling())}
			if differs && !greedy && tests[0].Fault == "" && tests[0].Untested == "" {
				tests = append(tests, sampler.Examine(ctx, s, sp))
			}
			reports[i] = SamplerReport{Server: s.Name, Tests: tests, trusted: s.Trusted}
		})
	}
	group.Wait()
	return reports
}

// samplerFindings describes the reports. It names their servers if there are several.
func samplerFindings(reports []SamplerReport) []Finding {
	var all []Finding
	for _, r := range reports {
		for _, f := range r.findings() {
			if len(reports) > 1 {
				f.Value = r.Server + ": " + f.Value
			}
			all = append(all, f)
		}
	}
	return all
}

func (r SamplerReport) findings() []Finding {
	var all []Finding
	for _, t := range r.Tests {
		f := Finding{Name: "sampler"}
		switch {
		case t.Fault != "" && r.trusted:
			f.Value = fmt.Sprintf("wrong at %s, which policy.trust_samples allows: %s", t.Sampling, t.Fault)
		case t.Fault != "":
			f.Value = fmt.Sprintf("wrong at %s: %s", t.Sampling, t.Fault)
			f.Advice = t.Cure
			f.Failed = true
		case t.Untested != "":
			f.Value = fmt.Sprintf("not tested at %s: %s", t.Sampling, t.Untested)
			f.Advice = "use speculative decoding only after this test has passed; see `focus help reference/environments`"
			f.Unproven = true
		default:
			f.Value = fmt.Sprintf("passed at %s: in %d tokens, the most likely one was drawn %.1f %% of the time, and %.1f %% are expected",
				t.Sampling, t.Tokens, 100*t.Drawn, 100*t.Expected)
			if !t.CoversNgrams() {
				f.Advice = "do not use drafts from n-grams: the model repeated itself too seldom to test them"
			}
		}
		all = append(all, f)
	}
	if noise := r.Tests[0].Noise; noise != nil {
		all = append(all, Finding{Name: "noise", Value: fmt.Sprintf("logprobs differ from the server's own scores by %.4f on average, and by %.4f at most", noise.Mean, noise.Max)})
	}
	return all
}

// measureSpeed compares the speed of a server with and without seeds.
func (r *SamplerReport) measureSpeed(ctx context.Context, s sampler.Server, sp rollout.SamplingParams) Finding {
	f := Finding{Name: "speed"}
	if s.Unseeded == nil {
		f.Value = "not compared, because every request to this policy needs a seed"
		return f
	}
	speed, err := sampler.MeasureSpeed(ctx, s, sp)
	if err != nil {
		f.Value = "not measured: " + err.Error()
		return f
	}
	r.Speed = &speed
	f.Value = fmt.Sprintf("%.0f tokens/s with seeds and %.0f without, for %d short replies at once", speed.Seeded, speed.Unseeded, speed.Batch)
	if speed.SeedsAreSlow && !s.OmitsSeeds {
		f.Advice = fmt.Sprintf("set policy.omit_seeds: true, which makes these replies %.2f times as fast; then give each vLLM its own --seed", speed.Unseeded/speed.Seeded)
	}
	return f
}

func anyFailed(findings []Finding) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.Failed })
}
