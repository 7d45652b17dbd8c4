package jobs

import (
	"cmp"
	"math"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/policy/tinylm"
	"focus/rollout"
)

// candidate is an id with its probability.
type candidate struct {
	id rollout.TokenID
	p  float64
}

// requireTop compares the top logprobs of each token of a row with the k first of the candidates that want returns for
// it. It returns how many sampled tokens had fewer than k candidates.
func requireTop(t *testing.T, s *dataset.Sample, k int, want func(at int) []candidate) (short int) {
	t.Helper()
	ids, _ := s.Arrays.Whole(rollout.ArrayTopIDs, s.Len())
	logprobs, _ := s.Arrays.Whole(rollout.ArrayTopLogprobs, s.Len())
	require.Equal(t, []int{k}, ids.Shape)
	for at := range s.Len() {
		var best []candidate
		if s.SampledMask[at] == 1 {
			best = want(at)
			slices.SortFunc(best, func(a, b candidate) int { return cmp.Or(cmp.Compare(b.p, a.p), cmp.Compare(a.id, b.id)) })
			if len(best) < k {
				short++
			}
		}
		gotIDs, got := ids.Cut(at, at+1).Ints(), logprobs.Cut(at, at+1).Floats()
		for i := range k {
			if i >= len(best) {
				require.True(t, gotIDs[i] == -1 && math.IsInf(float64(got[i]), -1), "position %d has %v and %v", at, gotIDs, got)
				continue
			}
			require.Equal(t, best[i].id, gotIDs[i], "position %d, place %d", at, i)
			require.InDelta(t, math.Log(best[i].p), got[i], 1e-4, "position %d, place %d", at, i)
		}
	}
	return short
}

// sampledFrom applies temperature, top-k and top-p to the model's softmax, which is sorted from the most likely id.
func sampledFrom(ids []rollout.TokenID, logprobs []float32, sp *dataset.Sampling) (kept []candidate) {
	total := 0.0
	for i := range cmp.Or(int(sp.TopK), len(ids)) {
		kept = append(kept, candidate{ids[i], math.Exp(float64(logprobs[i]) / sp.Temperature)})
		total += kept[i].p
	}
	n, mass := 0, 0.0
	for ; n < len(kept) && (sp.TopP == 1 || mass < sp.TopP*total); n++ {
		mass += kept[n].p
	}
	for i := range n {
		kept[i].p /= mass
	}
	return kept[:n]
}

func TestTopLogprobsAreThoseOfTheFullSoftmax(t *testing.T) {
	slowtest.Mark(t)
	model, err := tinylm.NewPolicy(tinylm.PolicyConfig{})
	require.NoError(t, err)
	defer func() { assert.NoError(t, model.Close()) }()
	vocab := model.Engine().Model().Vocab
	const filtered = "sampling={temperature: 1.8, top_k: 6, top_p: 0.8, top_logprobs: 4}"
	for name, set := range map[string][]string{
		"a temperature": {"--set", "sampling={temperature: 1.5, top_logprobs: 4}"},
		"a mask":        {"--set", filtered, "--set", "arrays=[sampling_mask]"},
		"focus serve":   {"--set", filtered, "--set", "policy={kind: server, url: " + served(t, "--logprobs-mode", "processed") + "}"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := newDir(t)
			ran(t, append([]string{jobFile(t, "{tasks: {count: 1}, env: countdown, search: {kind: group, size: 2}, agent: {max_steps: 2, max_tokens: 24}, policy: tinylm}"), "--out", dir}, set...)...)
			rows := rowsOfRun(t, dir)
			require.NotEmpty(t, rows)
			for _, s := range rows {
				from := int(s.PromptLen)
				all, err := model.Abilities().ScoreTop(t.Context(), rollout.NewTokens(s.TokenIDs[:from]...), s.TokenIDs[from:], vocab)
				require.NoError(t, err)
				short := requireTop(t, s, 4, func(at int) []candidate {
					i := (at - from) * vocab
					return sampledFrom(all.TopIDs[i:i+vocab], all.TopLogprobs[i:i+vocab], s.Sampling)
				})
				require.Equal(t, s.Sampling.TopK > 0, short > 0, "only filters leave places empty")
			}
		})
	}
}

// fakeCandidates returns what the fake server lists for a token: the ids after it share the probability that it leaves.
func fakeCandidates(s *dataset.Sample, at, vocab int) []candidate {
	own := candidate{s.TokenIDs[at], math.Exp(float64(s.Logprobs[at]))}
	all := []candidate{own}
	others := 3
	if s.Sampling.TopK > 0 {
		others = at % 4
	}
	for j := 1; j <= others; j++ {
		share := math.Ldexp(1, -j)
		if s.Sampling.TopK > 0 {
			share = 1 / float64(others)
		}
		all = append(all, candidate{(own.id + int32(j)) % int32(vocab), (1 - own.p) * share})
	}
	return all
}

func TestTopLogprobsOfEachServer(t *testing.T) {
	slowtest.Mark(t)
	plain := []string{"--set", "arrays=[]", "--set", "sampling={top_logprobs: 3}"}
	masked := []string{"--set", "sampling.top_logprobs=3"}
	for _, c := range []struct {
		name   string
		set    []string
		server func(*fake.Config)
	}{
		{"vLLM's completions", plain, func(c *fake.Config) { c.Masks, c.Generate = false, "" }},
		{"vLLM's ids", plain, func(c *fake.Config) { c.Masks = false }},
		{"vLLM with masks", masked, asVLLM},
		{"SGLang", plain, asSGLang},
		{"SGLang with masks", masked, asSGLang},
		{"SGLang with top-k", append([]string{"--set", "arrays=[]"}, masked...), asSGLang},
	} {
		t.Run(c.name, func(t *testing.T) {
			vocab := 0
			srv, job := overExperts(t, func(config *fake.Config) {
				c.server(config)
				config.TopLogprobs = true
				config.Rules = []fake.Rule{{Fault: fake.AbortPartial, Attempts: 1, Match: func(r *fake.Request) bool { return r.Seed > 1 && r.Seed%2 == 0 }}}
				vocab = config.Vocab
			})
			job = slices.Concat(job, c.set, []string{"--set", "context={kind: summarize, max_prompt_tokens: 64, max_interactions: 1, max_reply_tokens: 64}"})
			dir := newDir(t)
			first := ran(t, append(job, "--out", dir)...)
			require.Zero(t, first.Failed, first.Failures)
			require.Positive(t, srv.Stats().Faults[fake.AbortPartial])
			rows := rowsOfRun(t, dir)
			require.True(t, slices.ContainsFunc(rows, func(s *dataset.Sample) bool { return s.Row > 1 }), "no rollout has folded")
			for _, s := range rows {
				requireTop(t, s, 3, func(at int) []candidate { return fakeCandidates(s, at, vocab) })
			}

			again := ran(t, append(job, "--out", newDir(t), "--reuse", dir)...)
			require.Equal(t, first.Verified.Digest, again.Verified.Digest)
			require.Zero(t, again.Replies.Asked)
		})
	}
}

func TestALoggedReplyServesOnlyTheSameNumberOfTopLogprobs(t *testing.T) {
	slowtest.Mark(t)
	_, job := overExperts(t, func(c *fake.Config) { c.TopLogprobs = true })
	old := newDir(t)
	ran(t, append(job, "--out", old)...)
	for _, set := range []string{"sampling.top_logprobs=2", "sampling.top_logprobs=3"} {
		dir := newDir(t)
		require.Zero(t, ran(t, append(job, "--out", dir, "--reuse", old, "--set", set)...).Replies.Reused, set)
		old = dir
	}
}

func TestTopLogprobsAreRefusedAtTheStart(t *testing.T) {
	slowtest.Mark(t)
	local := "policy={kind: server, url: " + served(t) + "}"
	for _, c := range []struct {
		name, want, sampling, set string
		server                    func(*fake.Config)
	}{
		{"raw with a temperature", "--logprobs-mode processed_logprobs", "temperature: 0.7, top_logprobs: 3", local, asVLLM},
		{"raw with top-p", "--logprobs-mode processed_logprobs", "top_p: 0.9, top_logprobs: 3", local, asVLLM},
		{"above the server's limit", "--max-logprobs 32", "top_logprobs: 32", local, asVLLM},
		{"a raw SGLang", "SGLANG_RETURN_ORIGINAL_LOGPROB", "temperature: 0.7, top_logprobs: 3", "", asSGLang},
		{"SGLang without top-k", "set sampling.top_k", "top_p: 0.9, top_logprobs: 3", "", asSGLang},
		{"an SGLang without the logprobs of a mask", "SGLang 1.0", "top_k: 3, top_logprobs: 3", "", func(c *fake.Config) { c.SGLang, c.TopLogprobs = true, false }},
		{"a fold on SGLang without top-k", "the folds have these parameters", "top_logprobs: 3", "context={kind: summarize, sampling: {temperature: 1, top_p: 0.9}}", asSGLang},
		{"too few", "add up to", "top_logprobs: 3", "", func(c *fake.Config) { c.TopLogprobs = false }},
		{"a raw local engine", "policy.logprobs", "temperature: 0.7, top_logprobs: 3", "policy={kind: tinylm, logprobs: raw}", asVLLM},
		{"greedy", "greedy", "temperature: 0, top_logprobs: 3", "", asVLLM},
		{"negative", "from 0 to 4096", "top_logprobs: -1", "", asVLLM},
		{"as a name", "set sampling.top_logprobs", "", "arrays=[top_logprobs]", asVLLM},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, job := overExperts(t, func(config *fake.Config) {
				config.Masks, config.TopLogprobs = false, true
				c.server(config)
			})
			dir := newDir(t)
			set := []string{"--out", dir, "--set", "arrays=[]", "--set", "sampling={" + c.sampling + "}", "--set", cmp.Or(c.set, "seed=1")}
			code, _, errs := focus(t, slices.Concat([]string{"run"}, job, set)...)
			require.Equal(t, cmd.ExitRefused, code, errs)
			require.Contains(t, errs, c.want)
			require.NoDirExists(t, dir)
		})
	}
}
