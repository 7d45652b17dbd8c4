package jobs

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

// chatAPI serves one model. reply returns the message for a request, or "" if the window is full.
func chatAPI(t *testing.T, reply func(request gjson.Result) string) string {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/v1/models" {
			_, _ = io.WriteString(w, `{"data": [{"id": "m"}]}`)
		} else if message := reply(gjson.ParseBytes(body)); message != "" {
			_, _ = fmt.Fprintf(w, `{"choices": [{"message": %s, "finish_reason": "stop"}]}`, message)
		} else {
			http.Error(w, `{"error": {"message": "too long", "code": "context_length_exceeded"}}`, http.StatusBadRequest)
		}
	}))
	t.Cleanup(srv.Close)
	return srv.URL
}

func TestChatPolicyCallsFoldsAndIsNotTrainable(t *testing.T) {
	slowtest.Mark(t)
	var asked atomic.Int64
	url := chatAPI(t, func(r gjson.Result) string {
		if !strings.Contains(r.Get("tools").Raw, "calculator") {
			return `{"content": "my notes"}`
		}
		asked.Add(1)
		if result := r.Get(`messages.#(role=="tool")`); result.Exists() {
			assert.JSONEq(t, `{"role": "tool", "tool_call_id": "theirs", "content": "5"}`, result.Raw)
		}
		call := `{"name": "calculator", "arguments": "{\"expression\": \"2+3\"}"}`
		if strings.Contains(r.Raw, "my notes") {
			call = `{"name": "submit", "arguments": "{\"answer\": 5}"}`
		} else if r.Get("messages.#").Int() > 12 {
			return ""
		}
		return `{"content": null, "tool_calls": [{"id": "theirs", "type": "function", "function": ` + call + `}]}`
	})
	file, dir := jobFile(t, fmt.Sprintf(`{tasks: {count: 1}, env: calculator, policy: {kind: openai, url: %q}, search: {kind: group, size: 2},
		context: {kind: summarize, trigger: {kind: prompt_tokens, max: 220}}}`, url)), newDir(t)
	got := ran(t, file, "--out", dir).Verified
	assert.Equal(t, map[dataset.Kind]int{dataset.KindTask: 4, dataset.KindFold: 2}, got.Kinds)
	assert.Equal(t, got.Samples, got.Inexact)
	assert.Zero(t, got.LossTokens)
	assert.Zero(t, got.Failed+got.Unscored)

	asked.Store(0)
	assert.Equal(t, got.SampledTokens, ran(t, file, "--out", newDir(t), "--reuse", dir).Verified.SampledTokens)
	assert.Zero(t, asked.Load())

	assert.EqualValues(t, 2, ran(t, file, "--out", newDir(t), "--set", "context=append_only").Stops["context_full"])
	assert.Equal(t, got.Kinds, ran(t, file, "--out", newDir(t), "--set", "context.trigger.max=100000").Verified.Kinds, "a full context folds")
}

func TestUnreadableJudgeGivesNoReward(t *testing.T) {
	slowtest.Mark(t)
	var asked atomic.Int64
	url := chatAPI(t, func(r gjson.Result) string {
		if !strings.Contains(r.Get("messages.0.content").Str, "Be brief.") {
			return `{"content": "an answer", "reasoning_content": "private"}`
		}
		assert.JSONEq(t, `[{"role": "assistant", "content": "an answer"}]`, gjson.Get(r.Get("messages.1.content").Str, "completion").Raw)
		// The first rollout gets no score, also when the judge is asked again.
		if isAgain := strings.Contains(r.Get("messages.0.content").Str, "cannot be used"); isAgain || asked.Add(1) == 1 {
			return `{"content": "I cannot say."}`
		}
		return `{"content": "Fine.\nScore: 4"}`
	})
	dir := newDir(t)
	ran(t, jobFile(t, fmt.Sprintf(`{tasks: %q, policy: {kind: openai, url: %q}, search: {kind: group, size: 3},
		reward: {kind: judge, url: %[2]q, rubric: Be brief., scale: [1, 5], on_error: zero}}`, textFile(t, "tasks.jsonl", `{"prompt": "Why?"}`), url)), "--out", dir)
	run, err := dataset.Read(dir)
	require.NoError(t, err)
	var rewards []*float64
	for s, err := range run.Samples() {
		require.NoError(t, err)
		rewards = append(rewards, s.Reward)
	}
	assert.ElementsMatch(t, []*float64{nil, new(0.75), new(0.75)}, rewards)
}

func TestChatPolicyCannotBranchByLogprobs(t *testing.T) {
	slowtest.Mark(t)
	url := chatAPI(t, func(gjson.Result) string { return `{"content": "5"}` })
	file := jobFile(t, fmt.Sprintf(`{tasks: {count: 1}, env: calculator, policy: {kind: openai, url: %q}, agent: {max_steps: 1}}`, url))
	for _, kind := range []string{"treerl", "arpo", "beam", "best-first", "puct, prior: policy"} {
		code, _, errs := focus(t, "run", file, "--out", newDir(t), "--set", "search={kind: "+kind+"}")
		assert.Equal(t, 2, code, kind)
		assert.Contains(t, errs, "by logprobs, but the policy openai gives none", kind)
	}
	for _, kind := range []string{"tree-grpo", "puct", "best-first, entropy_weight: 0"} {
		ran(t, file, "--out", newDir(t), "--set", "search={kind: "+kind+"}")
	}
}
