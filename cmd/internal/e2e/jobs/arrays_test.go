package jobs

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

var fewExperts = fake.Experts{Layers: 3, PerToken: 2, Count: 300}

// overExperts starts a fake server with experts and masks, and returns a job of several turns that asks for both.
func overExperts(t *testing.T, change func(*fake.Config)) (*fake.Endpoint, []string) {
	c, _ := serving(t)
	c.Script = fake.Chain(12)
	c.Experts = fewExperts
	c.Masks = true
	c.Generate = "ids"
	change(&c)
	srv, err := fake.Start(c)
	require.NoError(t, err)
	t.Cleanup(func() { _ = srv.Close() }) // it complains about connections that were never used
	model := t.TempDir()
	for _, name := range []string{"tokenizer.json", "tokenizer_config.json", "chat_template.jinja", "generation_config.json"} {
		data, err := os.ReadFile(filepath.Join(modelDir, name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(model, name), data, 0o600))
	}
	require.NoError(t, os.WriteFile(filepath.Join(model, "config.json"), []byte(`{"num_hidden_layers": 3, "num_experts_per_tok": 2}`), 0o600))
	return srv, []string{jobFile(t, fmt.Sprintf(`{
  tasks: {count: 2}, search: {kind: group, size: 2}, agent: {max_steps: 5, max_parse_failures: 9},
  policy: {kind: server, url: %q, tokenizer: %q, backoff: 1ms}, sampling: {top_k: 3}, arrays: [routed_experts, sampling_mask]}`, srv.URL, model)), "--set", "env=calculator"}
}

func asVLLM(*fake.Config)     {}
func asSGLang(c *fake.Config) { c.SGLang = true }

// trueRows compares the arrays of a run with what the fake server gives for each id and position.
func trueRows(t *testing.T, dir string) (rows []*dataset.Sample) {
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	c, _ := serving(t)
	for s, err := range run.Samples() {
		require.NoError(t, err)
		var experts []int32
		sets := make([][]rollout.TokenID, s.Len())
		for at, id := range s.TokenIDs {
			for n := 0; n < 6 && at < s.Len()-1; n++ {
				experts = append(experts, (31*id+int32(7*at+n))%300)
			}
			for k := 0; k <= at%4 && s.SampledMask[at] == 1; k++ {
				sets[at] = append(sets[at], (id+int32(k))%int32(c.Vocab))
			}
			slices.Sort(sets[at])
		}
		got, _ := s.Arrays.Whole(rollout.ArrayRoutedExperts, s.Len())
		require.Equal(t, experts, got.Ints(), s.SampleID)
		got, _ = s.Arrays.Whole(rollout.ArraySamplingMask, s.Len())
		require.Equal(t, rollout.SetArray(rollout.ArraySamplingMask, 0, sets), got, s.SampleID)
		rows = append(rows, s)
	}
	require.NotEmpty(t, rows)
	return rows
}

// firstReads counts, for each turn, the positions that no earlier turn of its rollout has read.
func firstReads(rows []*dataset.Sample) (n int) {
	counted, read := map[string]bool{}, map[rollout.RolloutID][][]rollout.TokenID{}
	for _, s := range rows {
		for i, span := range s.Spans {
			if s.SampledMask[span.Start] == 0 {
				continue
			}
			end, held := s.Len(), 0
			if i+1 < len(s.Spans) {
				end = int(s.Spans[i+1].Start)
			}
			for _, earlier := range read[s.RolloutID] {
				same := 0
				for same < min(len(earlier), int(span.Start)-1) && earlier[same] == s.TokenIDs[same] {
					same++
				}
				held = max(held, same)
			}
			if turn := fmt.Sprint(s.TreeID, span.Node, span.ContextVersion, s.TokenIDs[:end]); !counted[turn] {
				counted[turn], n = true, n+end-1-held
			}
			read[s.RolloutID] = append(read[s.RolloutID], s.TokenIDs[:end-1])
		}
	}
	return n
}

func TestArraysAreTrueAndFetchedOnce(t *testing.T) {
	slowtest.Mark(t)
	questions := filepath.Join(t.TempDir(), "tasks.jsonl")
	require.NoError(t, os.WriteFile(questions, []byte(`{"prompt": "1+1?", "answer": "2"}`), 0o600))
	ofTheJob := func(r *fake.Request) bool { return r.Seed > 1 && r.Seed%2 == 0 }
	for _, shape := range []struct {
		name  string
		set   []string
		rules []fake.Rule
		shows func(*dataset.Sample) bool
	}{
		{name: "turns", shows: func(s *dataset.Sample) bool { return len(s.Spans) > 4 }},
		{name: "aborts", rules: []fake.Rule{{Fault: fake.AbortPartial, Attempts: 1, Match: ofTheJob}}},
		{name: "tree", set: []string{"--set", "search={kind: tree-grpo}"}, shows: func(s *dataset.Sample) bool { return slices.Max(s.Weights) > 1 }},
		{
			name:  "segments",
			set:   []string{"--set", "context={kind: segments, tokens: 3}", "--set", "reward=exact", "--set", "tasks=" + questions},
			shows: func(s *dataset.Sample) bool { return len(s.Info.Turns) > 1 },
		},
		{
			name:  "folds",
			set:   []string{"--set", "context={kind: summarize, max_prompt_tokens: 64, max_interactions: 1, max_reply_tokens: 64}"},
			shows: func(s *dataset.Sample) bool { return s.Row > 1 },
		},
	} {
		for _, server := range []struct {
			engine string
			as     func(*fake.Config)
		}{
			{"vLLM", asVLLM},
			{"SGLang", asSGLang},
		} {
			t.Run(shape.name+" on "+server.engine, func(t *testing.T) {
				srv, job := overExperts(t, func(c *fake.Config) {
					server.as(c)
					c.Rules = shape.rules
				})
				if shape.name == "segments" {
					job = job[:1] // they take no tools
				}
				job, dir := append(job, shape.set...), newDir(t)
				first := ran(t, append(job, "--out", dir)...)
				require.Zero(t, first.Failed, first.Failures)
				rows, sent := trueRows(t, dir), srv.Stats()
				require.True(t, sent.Faults[fake.AbortPartial] > 0 || slices.ContainsFunc(rows, shape.shows), "the job does not have this shape")

				again := ran(t, append(job, "--out", newDir(t), "--reuse", dir)...)
				require.Equal(t, first.Verified.Digest, again.Verified.Digest)
				require.Zero(t, again.Replies.Asked)
				probe := srv.Stats().ExpertRows - sent.ExpertRows
				require.EqualValues(t, firstReads(rows), sent.ExpertRows-probe)
			})
		}
	}
}

func TestReuseOfALogWithoutArrays(t *testing.T) {
	slowtest.Mark(t)
	srv, job := overExperts(t, asSGLang)
	old, dir := newDir(t), newDir(t)
	ran(t, append(job, "--out", old, "--set", "arrays=[]")...)
	require.Zero(t, srv.Stats().ExpertRows, "a job that asks for none gets none")
	sum := ran(t, append(job, "--out", dir, "--reuse", old)...)
	require.Zero(t, sum.Replies.Reused)
	trueRows(t, dir)

	gone, err := fake.Start(fake.Config{})
	require.NoError(t, err)
	require.NoError(t, gone.Close())
	again := ran(t, append(job, "--out", newDir(t), "--reuse", dir, "--set", "policy.url="+gone.URL)...)
	require.Equal(t, sum.Verified.Digest, again.Verified.Digest, "without a server")
}

func TestAVLLMWithMasksAlsoPlaysOtherJobs(t *testing.T) {
	slowtest.Mark(t)
	_, job := overExperts(t, asVLLM)
	for _, set := range []string{"sampling={temperature: 0}", "policy.dialect=vllm"} {
		sum := ran(t, append(job, "--out", newDir(t), "--set", "arrays=[routed_experts]", "--set", set)...)
		require.Equal(t, 4, sum.Scored, set)
	}
}

func TestArraysAreRefusedAtTheStart(t *testing.T) {
	slowtest.Mark(t)
	for _, c := range []struct {
		name, want, set string
		server          func(*fake.Config)
	}{
		{"vLLM without experts", "--enable-return-routed-experts", "", func(c *fake.Config) { c.Experts = fake.Experts{} }},
		{"SGLang without experts", "--enable-return-routed-experts", "", func(c *fake.Config) { c.Experts, c.SGLang = fake.Experts{}, true }},
		{"vLLM without masks", "--return-sampling-mask --logprobs-mode processed_logprobs", "", func(c *fake.Config) { c.Masks = false }},
		{"vLLM without the route", "add --enable-scale-out", "", func(c *fake.Config) { c.Generate = "" }},
		{"another dialect", "remove policy.dialect", "policy.dialect=vllm", asVLLM},
		{"vLLM without top-k", "needs top-k in every request", "sampling={}", asVLLM},
		{"SGLang without top-k", "set sampling.top_k", "sampling={top_p: 0.9}", asSGLang},
		{"experts of another model", "rows of routed experts of the shape", "", func(c *fake.Config) { c.Experts.Layers, c.SGLang = 6, true }},
		{"an unknown array", "cannot get colours", "arrays=[colours]", asSGLang},
		{"the embedded model", "gives only sampling_mask", "policy=tinylm", asVLLM},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, job := overExperts(t, c.server)
			dir := newDir(t)
			code, _, errs := focus(t, slices.Concat([]string{"run"}, job, []string{"--out", dir, "--set", cmp.Or(c.set, "seed=1")})...)
			require.Equal(t, cmd.ExitRefused, code, "%s: %s", c.want, errs)
			require.Contains(t, errs, c.want)
			require.NoDirExists(t, dir)
		})
	}
}
