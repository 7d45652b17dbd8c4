package jobs

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/server"
	"focus/policy/tinylm"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// overServer returns the arguments that play the quickstart on a server.
func overServer(url string) []string {
	return []string{quickstart, "--set", "policy={kind: vllm, url: " + url + ", tokenizer: " + modelDir + ", retries: 0}", "--set", "run.retries=-1"}
}

// served runs `focus serve` until the test ends, and returns its address.
func served(t *testing.T, flags ...string) string {
	t.Helper()
	printed, stderr := io.Pipe()
	code := make(chan int)
	go func() {
		code <- cmd.Run(t.Context(), cmd.Builtin(), append([]string{"serve", "--addr", "127.0.0.1:0"}, flags...), io.Discard, stderr)
	}()
	t.Cleanup(func() { require.Equal(t, cmd.ExitDone, <-code) })
	line, err := bufio.NewReader(printed).ReadString('\n')
	require.NoError(t, errors.Join(err, printed.Close()))
	require.Contains(t, line, "serving tinylm on http://")
	return strings.Fields(line)[3]
}

// A job gives the same token ids and logprobs through `focus serve` as with the embedded
// model.
func TestServedModelIsTheEmbeddedOne(t *testing.T) {
	url := served(t)
	small := []string{"--set", slowtest.Size(t, "tasks.count=1", "tasks.count=3"), "--set", "search.size=4", "--set", "run.concurrency=1"}
	inside, outside := newDir(t), newDir(t)
	want := ran(t, append(append([]string{quickstart}, small...), "--out", inside)...)
	got := ran(t, append(append(overServer(url), small...), "--out", outside)...)
	require.Equal(t, want.Verified.IDsSHA256, got.Verified.IDsSHA256)
	require.Equal(t, logprobs(t, inside), logprobs(t, outside))
}

// A vLLM policy that uses `focus serve` passes the conformance suite of policies.
func TestServedPolicyConforms(t *testing.T) {
	slowtest.Mark(t)
	url := served(t)
	policytest.Run(t, func(t *testing.T) policy.Policy {
		c := server.Defaults()
		c.URL, c.Tokenizer = url, modelDir
		p, err := server.Open(t.Context(), c)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, p.Close()) })
		require.NoError(t, p.Probe(t.Context()))
		return p
	})
}

// At temperature 0, one request for n tokens gives the same tokens and logprobs as one for k
// and a second one for n-k.
func TestServedRepliesMaySplit(t *testing.T) {
	c := server.Defaults()
	c.URL, c.Tokenizer = served(t), modelDir
	p, err := server.Open(t.Context(), c)
	require.NoError(t, err)
	defer func() { require.NoError(t, p.Close()) }()
	require.NoError(t, p.Probe(t.Context()))
	start, err := p.Prepare([]rollout.Message{rollout.User("3+(2+4)")}, nil)
	require.NoError(t, err)
	reply := func(prompt rollout.Tokens, n int) rollout.Completion {
		out, err := p.Generate(t.Context(), policy.Prompt{Tokens: prompt}, rollout.SamplingParams{TopP: 1, MaxTokens: n})
		require.NoError(t, err)
		return out
	}
	whole := reply(start.Tokens, 24)
	n := len(whole.Tokens)
	require.Greater(t, n, 4)
	for _, k := range []int{1, n / 2, n - 1} {
		head := reply(start.Tokens, k)
		tail := reply(start.Tokens.Append(head.Tokens...), n-k)
		require.Equal(t, whole.Tokens, append(head.Tokens, tail.Tokens...), "split at %d", k)
		require.Equal(t, whole.Logprobs, append(head.Logprobs, tail.Logprobs...), "split at %d", k)
	}
}

// The context manager gets the window of the server.
func TestServedWindowReachesTheContextManager(t *testing.T) {
	slowtest.Mark(t)
	sum := ran(t, foldsPrefix, "--out", newDir(t), "--set", "tasks.count=1", "--set", "search.size=1", "--set", "agent.max_steps=4",
		"--set", fmt.Sprintf("policy={kind: vllm, url: %q, tokenizer: %s}", served(t), modelDir))
	require.Equal(t, 1, sum.Finished)
}

func logprobs(t *testing.T, dir string) (out [][]float32) {
	t.Helper()
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	for s, err := range run.Samples() {
		require.NoError(t, err)
		out = append(out, s.Logprobs)
	}
	return out
}

func TestUnusableServersAreRefused(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	dead := "http://" + ln.Addr().String()
	require.NoError(t, ln.Close())
	wrong := httptest.NewServer(nil)
	defer wrong.Close()
	for _, tc := range []struct{ name, url, want string }{
		{"dead", dead, dead},
		{"not vLLM", wrong.URL, wrong.URL},
		{"no ids", faulty(t, fake.NoTokenIDs), "token"},
		{"no logprobs", faulty(t, fake.NoLogprobs), "logprobs"},
		{"prompt cut without an error", faulty(t, fake.PromptTruncated), "prompt"},
		{"garbage", faulty(t, fake.Garbage), "is it a vLLM server?"},
		{"needs a key", faulty(t, fake.HTTP401), "api_key_env"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			dir := newDir(t)
			code, out, errs := focus(t, append([]string{"run", "--quiet", "--out", dir}, overServer(tc.url)...)...)
			require.Equal(t, cmd.ExitRefused, code, "%s%s", out, errs)
			require.Contains(t, errs, tc.want)
			require.Contains(t, errs, "policy: server "+tc.url, "key and server are named")
			require.Equal(t, 1, strings.Count(errs, "\n"), "one line: %q", errs)
			require.NoDirExists(t, dir)
		})
	}
}

func faulty(t *testing.T, f fake.Fault) string {
	t.Helper()
	c, _ := serving(t)
	c.Rules = []fake.Rule{{Fault: f}}
	srv, err := fake.Start(c)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, srv.Close()) })
	return srv.URL
}

// serving starts a fake server with the tokenizer of the embedded model.
func serving(t *testing.T) (fake.Config, *tokenizer.Tokenizer) {
	t.Helper()
	tok, err := tokenizer.LoadFS(tinylm.Bundled())
	require.NoError(t, err)
	end, ok := tok.ID("<|im_end|>")
	require.True(t, ok)
	encode := func(text string) []rollout.TokenID { return tok.Encode(nil, text) }
	return fake.Config{EOS: end, Vocab: tok.VocabSize(), Encode: encode}, tok
}

// submits is a script: every reply submits an answer, which ends a calculator rollout.
func submits(tok *tokenizer.Tokenizer) fake.Script {
	ids := tok.Encode(nil, "<tool_call>\n{\"name\": \"submit\", \"arguments\": {\"answer\": 1}}\n</tool_call>\n<|im_end|>")
	return fake.Say(func([]rollout.TokenID) []rollout.TokenID { return ids })
}

// One process plays 2,000 rollouts at the same time: the server does not answer before it
// has 2,000 requests.
func TestTwoThousandInFlight(t *testing.T) {
	slowtest.Mark(t)
	const n = 2000
	c, tok := serving(t)
	var mu sync.Mutex
	held, all := 0, make(chan struct{})
	say := submits(tok)
	c.Script = func(r *fake.Request, out *fake.Reply) {
		// Requests of the probe come before the job, and are short or ask for scores.
		if len(r.Prompt) > 32 && !r.Echo {
			mu.Lock()
			if held++; held == n {
				close(all)
			}
			mu.Unlock()
			<-all
		}
		say(r, out)
	}
	srv, err := fake.Start(c)
	require.NoError(t, err)
	defer func() { require.NoError(t, srv.Close()) }()
	args := append(overServer(srv.URL), "--out", newDir(t), "--set", "tasks.count=250", "--set", "run.concurrency=2000", "--set", "policy.connections=2000")
	sum := ran(t, args...)
	require.Equal(t, n, sum.Finished)
	require.Zero(t, sum.Failed, "%v", sum.Failures)
	require.GreaterOrEqual(t, srv.Stats().Peak, int64(n))
}

// When a server fails during a job, requests are sent again and no reward changes.
func TestFaultsDuringAJob(t *testing.T) {
	slowtest.Mark(t)
	for _, f := range []fake.Fault{fake.ResetAfter, fake.HTTP500, fake.HTTP503, fake.NullLogprob, fake.ShortLogprobs, fake.CutJSON, fake.AbortEmpty, fake.StrangeID, fake.FinishStop} {
		t.Run(string(f), func(t *testing.T) {
			c, tok := serving(t)
			c.Script, c.Rules = submits(tok), []fake.Rule{{Fault: f, From: 12, Every: 5}}
			srv, err := fake.Start(c)
			require.NoError(t, err)
			defer func() { require.NoError(t, srv.Close()) }()
			policy := "policy={kind: vllm, url: " + srv.URL + ", tokenizer: " + modelDir + ", retries: 6, backoff: 1ms, backoff_max: 2ms}"
			dir := newDir(t)
			sum := ran(t, quickstart, "--out", dir, "--set", policy, "--set", "tasks.count=8", "--set", "run.retries=4")
			require.Positive(t, srv.Stats().Faults[f])
			require.Equal(t, 64, sum.Finished)
			require.Equal(t, sum.Finished-sum.Failed, sum.Scored)
			require.Zero(t, sum.Failed, "%v", sum.Failures)
			run, err := dataset.Read(dir)
			require.NoError(t, err)
			end, _ := tok.ID("<|im_end|>")
			for s, err := range run.Samples() {
				require.NoError(t, err)
				require.Equal(t, end, s.TokenIDs[len(s.TokenIDs)-1], "the reply must end as the model ends it")
			}
		})
	}
}

// If a server begins to send logprob 0 for every token during a job, no row contains these
// tokens.
func TestZeroLogprobsDuringAJob(t *testing.T) {
	for _, tc := range []struct {
		name string
		from int64
		echo bool // whether its scores are zeros too
		kept int  // rollouts that may come before
	}{
		{name: "from the first reply"},
		{name: "from the first reply, scores too", echo: true},
		{name: "after a while", from: 40, kept: 40},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, tok := serving(t)
			c.Script = submits(tok)
			c.Rules = []fake.Rule{{Fault: fake.ZeroLogprobs, From: tc.from, Match: func(r *fake.Request) bool {
				return len(r.Prompt) > 32 && (tc.echo || !r.Echo) // requests of the probe are short
			}}}
			srv, err := fake.Start(c)
			require.NoError(t, err)
			defer func() { require.NoError(t, srv.Close()) }()
			dir := newDir(t)
			code, out, errs := focus(t, append(append([]string{"run"}, overServer(srv.URL)...), "--quiet", "--out", dir, "--set", "run.concurrency=4")...)
			require.Equal(t, cmd.ExitGaveUp, code, "%s%s", out, errs)
			require.Contains(t, errs, "bad_reply")
			require.Contains(t, errs, "do not come from the model")
			report, err := dataset.Verify(dir)
			require.NoError(t, err)
			require.LessOrEqual(t, report.Rollouts-report.Failed, tc.kept)
			require.Equal(t, tc.from > 0, report.LossTokens > 0)
			run, err := dataset.Read(dir)
			require.NoError(t, err)
			for s, err := range run.Samples() {
				require.NoError(t, err)
				for i, trains := range s.LossMask {
					require.False(t, trains == 1 && s.Logprobs[i] == 0, "sample %s trains id %d on a logprob of 0", s.SampleID, i)
				}
			}
		})
	}
}

// If the parser cannot read the tool calls, the job warns once, even with --quiet, and the
// summary says it too.
func TestUnreadCallsAreReported(t *testing.T) {
	c, tok := serving(t)
	ids := tok.Encode(nil, "[submit(answer=1)]<|im_end|>")
	c.Script = fake.Say(func([]rollout.TokenID) []rollout.TokenID { return ids })
	srv, err := fake.Start(c)
	require.NoError(t, err)
	defer func() { require.NoError(t, srv.Close()) }()
	code, out, errs := focus(t, append(append([]string{"run"}, overServer(srv.URL)...), "--quiet", "--out", newDir(t), "--set", "tasks.count=2",
		"--set", "warnings={env-reward-constant: ignore, limit-reached: ignore}")...)
	require.Equal(t, cmd.ExitDone, code, "%s%s", out, errs)
	require.Equal(t, 1, strings.Count(errs, "warning: "), errs)
	require.Contains(t, errs, `One such reply: "[submit(answer=1)]<|im_end|>"`)
	require.Contains(t, errs, "perhaps pythonic")
	require.Contains(t, out, "\nunread ")
}

func TestServeStopsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out, errs strings.Builder
	require.Equal(t, cmd.ExitDone, cmd.Run(ctx, cmd.Builtin(), []string{"serve", "--addr", "127.0.0.1:0"}, &out, &errs), errs.String())
}
