package jobs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/cmd/internal/cli"
	"focus/cmd/internal/cli/doctor"
	"focus/internal/fake"
	"focus/internal/testkit/slowtest"
	"focus/policy/tinylm"
	"focus/policy/tokenizer"
)

// rewriting returns a server with the embedded model, which sees each request for a reply as rewrite has changed it.
func rewriting(t *testing.T, rewrite func(body []byte) []byte) string {
	target, err := url.Parse(served(t))
	require.NoError(t, err)
	inner := httputil.NewSingleHostReverseProxy(target)
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the job has stopped
		}
		if r.URL.Path == "/v1/completions" && gjson.GetBytes(body, "max_tokens").Int() > 8 { // the probe asks for fewer
			body = rewrite(body)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.ContentLength = int64(len(body))
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(srv.Close)
	return srv.URL
}

// overriding returns a server that samples with its own value of a parameter.
func overriding(t *testing.T, key string, value float64) string {
	field := regexp.MustCompile(`"` + key + `":[\d.]+`)
	return rewriting(t, func(body []byte) []byte { return field.ReplaceAll(body, fmt.Appendf(nil, "%q:%g", key, value)) })
}

// calculatorOn writes a job of 50 tasks. policy has keys of its servers.
func calculatorOn(t *testing.T, policy string) string {
	return jobFile(t, "env: calculator\ntasks: {count: 50}\nsearch: {kind: group, size: 2}\nagent: {max_tokens: 64}\npolicy: {kind: server, connections: 16, "+policy+"}")
}

func rehearsed(t *testing.T, wantCode int, args ...string) (r doctor.Rehearsal, failed string) {
	t.Helper()
	code, out, errs := focus(t, append([]string{"doctor", "--json"}, args...)...)
	require.Equal(t, wantCode, code, out+errs)
	require.NoError(t, json.Unmarshal([]byte(out), &r))
	require.Equal(t, wantCode == cmd.ExitDone, r.Passed)
	_, failed, _ = strings.Cut(cli.RehearsalText(r), "verdict ")
	return r, failed
}

func TestDoctorNamesAWrongSampler(t *testing.T) {
	slowtest.Mark(t)
	cases := []struct {
		key   string
		value float64
		want  string
	}{
		{"temperature", 0, "wrong at temperature 1: it samples greedily"},
		{"temperature", 1, `wrong at temperature 1.5: it samples as at temperature (0\.9|1\.0)`},
		{"top_k", 20, "hidden top-k of about (19|20)"},
	}
	for _, c := range slowtest.Sample(cases[1:2], cases) {
		t.Run(fmt.Sprint(c.key, c.value), func(t *testing.T) {
			code, out, _ := focus(t, "doctor", overriding(t, c.key, c.value))
			assert.Regexp(t, "(?s)verdict +cannot be used.*"+c.want, out)
			assert.Equal(t, cmd.ExitProblems, code)
		})
	}
}

func TestRehearsalShowsWhatTheJobPlays(t *testing.T) {
	slowtest.Mark(t)
	dir, temporary := newDir(t), t.TempDir()
	args := []string{calculatorOn(t, "url: "+served(t)), "--set", "sampling={temperature: 0.8, top_p: 0.95}", "--set", "output.dir=" + dir}
	t.Setenv("TMPDIR", temporary)
	r, _ := rehearsed(t, cmd.ExitDone, args...)
	assert.Regexp(t, `(?s)update +not tried.*passed at temperature 1:.*passed at temperature 0.8, top-p 0.95:.*noise.*tokens/s with seeds.*rollouts +8 in `, cli.RehearsalText(r))
	assert.NoDirExists(t, dir)
	left, err := os.ReadDir(temporary)
	require.NoError(t, err)
	assert.Empty(t, left)

	ran(t, append(args, "--set", "tasks.count=4")...)
	tok, err := tokenizer.LoadFS(tinylm.Bundled())
	require.NoError(t, err)
	var played []doctor.Example
	for _, s := range samplesIn(t, dir) {
		const begin, end = "<|im_start|>assistant\n", "<|im_end|>"
		prompt, rest, _ := strings.Cut(tok.Decode(s.TokenIDs), begin)
		reply, _, _ := strings.Cut(rest, end)
		played = append(played, doctor.Example{Task: string(s.TaskID), Prompt: prompt + begin, Reply: reply + end, Reward: s.Reward, StopReason: s.StopReason})
	}
	_, inspected, _ := focus(t, "inspect", dir, strings.Fields(r.Example.Rollout)[1], "--tokenizer", modelDir, "--max-text", "0")
	assert.Equal(t, inspected, r.Example.Rollout)
	r.Example.Rollout = ""
	assert.Contains(t, played, *r.Example)
}

func TestRehearsalTestsEachReplica(t *testing.T) {
	slowtest.Mark(t)
	sound, greedy := served(t), overriding(t, "temperature", 0)
	gone := httptest.NewServer(nil)
	gone.Close()
	r, failed := rehearsed(t, cmd.ExitProblems, calculatorOn(t, fmt.Sprintf("urls: [%q, %q, %q]", sound, greedy, gone.URL)))
	assert.Regexp(t, "(?s)"+gone.URL+" is down.*"+greedy+": wrong at temperature 1: it samples greedily.*-> remove", failed)
	assert.NotContains(t, failed, sound+":")
	assert.Nil(t, r.Example, "no task is played")

	r, _ = rehearsed(t, cmd.ExitDone, calculatorOn(t, "trust_samples: true, url: "+greedy))
	assert.Contains(t, cli.RehearsalText(r), "which policy.trust_samples allows")
}

func TestRehearsalLoadsItsCheckpoint(t *testing.T) {
	slowtest.Mark(t)
	url := served(t)
	file := calculatorOn(t, "url: "+url)
	_, failed := rehearsed(t, cmd.ExitProblems, file, "--checkpoint", t.TempDir())
	assert.Regexp(t, "update +", failed)
	assert.NotContains(t, page(t, url+"/weight_info", ""), "rehearsal")
	rehearsed(t, cmd.ExitDone, file, "--checkpoint", modelDir)
	assert.Contains(t, page(t, url+"/weight_info", ""), "rehearsal-")
}

func TestRehearsalFailsIfMoreThanOneTaskDoes(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	const key = "sk-0123456789abcdefghij"
	t.Setenv("JUDGE_API_KEY", key)
	for bad, code := range map[string]int{"d": cmd.ExitDone, "cd": cmd.ExitProblems, "abcd": cmd.ExitProblems} {
		file := jobFile(t, "name: "+key+"\ntasks: rows.jsonl\nreward: {path: score.py, on_error: skip}\nsearch: {kind: group, size: 2}\npolicy: {kind: scripted, path: replies.yaml}")
		var rows []byte
		for _, answer := range "abcde" {
			rows = fmt.Appendf(rows, `{"prompt": "Use %s for %c", "answer": "%[2]c"}`+"\n", key, answer)
		}
		dir := filepath.Dir(file)
		writeFile(t, dir, "rows.jsonl", rows)
		writeFile(t, dir, "replies.yaml", []byte("- turns: [[played "+key+"]]"))
		writeFile(t, dir, "score.py", fmt.Appendf(nil, "def compute_score(solution_str, ground_truth, **_):\n"+
			"    if 'played' in solution_str and ground_truth in %q:\n        raise ValueError(solution_str)\n    return 0.25\n", bad))
		r, _ := rehearsed(t, code, file)
		assert.Contains(t, cli.RehearsalText(r), "ValueError: played ***", bad)
		assert.NotContains(t, cli.RehearsalText(r)+string(r.Job), key, bad)
	}
}

func TestRehearsalNeedsRewardsFromEachSource(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	for want, rewards := range map[string][2]string{
		"ZeroDivisionError":  {"1", "1 / ('played' not in solution_str)"},
		"no rollout has one": {"None", "None"},
	} {
		file := jobFile(t, "tasks: {path: rows.jsonl, count: 100}\nsearch: {kind: group, size: 2}\npolicy: {kind: scripted, path: replies.yaml}\n"+
			"mix: [{name: often, weight: 99, reward: r0.py}, {name: seldom, weight: 1, reward: r1.py}]")
		dir := filepath.Dir(file)
		writeFile(t, dir, "rows.jsonl", []byte(`{"prompt": "Play", "answer": "a"}`))
		writeFile(t, dir, "replies.yaml", []byte("- turns: [[played]]"))
		for i, value := range rewards {
			writeFile(t, dir, fmt.Sprintf("r%d.py", i), []byte("def compute_score(solution_str, **_): return "+value))
		}
		_, failed := rehearsed(t, cmd.ExitProblems, file)
		assert.Contains(t, failed, want)
	}
}

func TestTheVerdictNamesWhatIsNotProven(t *testing.T) {
	config, tok := serving(t)
	config.Script = submits(tok)
	srv, err := fake.Start(config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, srv.Close()) })
	_, verdict := rehearsed(t, cmd.ExitDone, calculatorOn(t, "tokenizer: "+modelDir+", url: "+srv.URL))
	assert.Regexp(t, "is not proven\nsampler +not tested", verdict)
}

func TestRehearsalOfAJobThatCannotStart(t *testing.T) {
	gone := httptest.NewServer(nil)
	gone.Close()
	r, failed := rehearsed(t, cmd.ExitRefused, calculatorOn(t, "url: "+strings.Replace(gone.URL, "//", "//me:hunter2secret@", 1)),
		"--set", `agent.final_instruction=Use "postgres://bob:hunter2other@db/x"`)
	assert.Contains(t, failed, "start the server")
	assert.NotContains(t, failed+string(r.Job), "hunter2")

	for want, args := range map[string][]string{
		"read job file":          {"nowhere.yaml"},
		"need a job file":        {modelDir, "--checkpoint", modelDir},
		"--checkpoint: is empty": {quickstart, "--checkpoint="},
		"has its own keys":       {quickstart, "--tokenizer", modelDir},
		"file: name its folder":  {filepath.Join(modelDir, "tokenizer.json")},
	} {
		code, _, errs := focus(t, append([]string{"doctor"}, args...)...)
		assert.Equal(t, cmd.ExitRefused, code)
		assert.Contains(t, errs, want)
	}
}

func TestImpossibleTokensStopAJobWithoutRows(t *testing.T) {
	config, tok := serving(t)
	config.Script = func(r *fake.Request, out *fake.Reply) {
		submits(tok)(r, out)
		for i := range out.Tokens {
			out.Logprobs = append(out.Logprobs, []float32{-0.1, -19, -0.2, -0.3}[i%4])
		}
	}
	srv, err := fake.Start(config)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, srv.Close()) })
	args := []string{calculatorOn(t, "tokenizer: "+modelDir+", url: "+srv.URL), "--out", newDir(t), "--set", "tasks.count=1", "--set", "agent.max_steps=1"}
	code, out, errs := focus(t, append([]string{"run", "--json"}, args...)...)
	assert.Equal(t, cmd.ExitGaveUp, code)
	assert.Regexp(t, "does not sample from its own logprobs.*--speculative-config.*do not resume or reuse", errs)
	assert.Equal(t, "no", gjson.Get(out, "resume_helps").String())
	assert.Equal(t, "0", gjson.Get(out, "verified.samples").Raw)

	sum := ran(t, append(args, "--resume", "--set", "policy.trust_samples=true")...)
	assert.Equal(t, 2, sum.Finished)
}

func TestTheLogAnswersAJobWithoutSeeds(t *testing.T) {
	slowtest.Mark(t)
	var requests atomic.Int32
	url := rewriting(t, func(body []byte) []byte {
		requests.Add(1)
		assert.NotContains(t, string(body), `"seed"`)
		return body
	})
	args := []string{calculatorOn(t, "omit_seeds: true, url: "+url), "--set", "tasks.count=1", "--set", "agent.max_steps=2", "--set", "sampling.temperature=2", "--out"}
	first := ran(t, append(args, newDir(t))...)
	require.Positive(t, requests.Swap(0))
	second := ran(t, append(args, newDir(t), "--reuse", first.Dir)...)
	assert.Zero(t, requests.Load())
	assert.Equal(t, first.Verified.IDsSHA256, second.Verified.IDsSHA256)
}
