package jobs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/cmd"
	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

// exported returns the lines that export prints, and what it says about them.
func exported(t *testing.T, args ...string) (lines []gjson.Result, stderr string) {
	t.Helper()
	code, out, errs := focus(t, append([]string{"export"}, args...)...)
	require.Equal(t, cmd.ExitDone, code, errs)
	for line := range strings.Lines(out) {
		lines = append(lines, gjson.Parse(line))
	}
	return lines, errs
}

func exportedColumn(lines []gjson.Result, path string) (values []string) {
	for _, l := range lines {
		values = append(values, l.Get(path).String())
	}
	return values
}

func TestExportChoosesRolloutsOfAChatAPI(t *testing.T) {
	slowtest.Mark(t)
	var asked atomic.Int64
	url := chatAPI(t, func(r gjson.Result) string {
		if r.Get("messages.0.content").Str == "Break." {
			return `{"content": 5}`
		}
		return fmt.Sprintf(`{"content": "%d", "reasoning_content": "I <think>."}`, asked.Add(1)%2)
	})
	tasks := func(rows ...string) string { return textFile(t, "tasks.jsonl", strings.Join(rows, "\n")) }
	file, dir := jobFile(t, fmt.Sprintf(`{reward: exact, policy: {kind: openai, url: %q, retries: 0}, search: {size: 2}, run: {concurrency: 1, retries: -1, give_up_after: -1},
		mix: [{name: a, tasks: %q}, {name: b, tasks: %q}]}`, url,
		tasks(`{"id": "a1", "prompt": "One?", "answer": "1"}`, `{"id": "a2", "prompt": "Break.", "answer": "1"}`), tasks(`{"id": "b1", "prompt": "Zero?", "answer": "0"}`))), newDir(t)
	ran(t, file, "--out", dir)

	lines, stderr := exported(t, dir)
	assert.ElementsMatch(t, []string{"a1", "a1", "b1", "b1"}, exportedColumn(lines, "task_id"))
	assert.Contains(t, stderr, "4 conversations of 4 rollouts; left out: 0 truncated, 2 failed")
	lines, _ = exported(t, dir, "--per-task", "1")
	assert.ElementsMatch(t, []string{"1", "0"}, exportedColumn(lines, "messages.1.content"))
	lines, _ = exported(t, dir, "--task", "a*", "--reward", "0")
	assert.Equal(t, []string{"0"}, exportedColumn(lines, "messages.1.content"))
	lines, _ = exported(t, dir, "--source", "b", "--reward", ">0.5")
	require.Len(t, lines, 1)
	assert.JSONEq(t, `[{"role": "user", "content": "Zero?"}, {"role": "assistant", "content": "0", "reasoning_content": "I <think>."}]`, lines[0].Get("messages").Raw)
	assert.Equal(t, []string{"b", "[]", "1.0"}, []string{lines[0].Get("source").Str, lines[0].Get("tools").Str, lines[0].Get("reward").Raw})
}

func TestExportHasToolCallsAndAConversationAfterEachFold(t *testing.T) {
	url := chatAPI(t, func(r gjson.Result) string {
		call := `{"name": "calculator", "arguments": "{\"expression\": \"2+3\"}"}`
		if !strings.Contains(r.Get("tools").Raw, "calculator") {
			return `{"content": "my notes"}`
		} else if strings.Contains(r.Raw, "my notes") {
			call = `{"name": "submit", "arguments": "{\"answer\": 5}"}`
		}
		return `{"content": null, "tool_calls": [{"id": "theirs", "type": "function", "function": ` + call + `}]}`
	})
	dir := newDir(t)
	ran(t, jobFile(t, fmt.Sprintf(`{tasks: {count: 1}, env: calculator, policy: {kind: openai, url: %q}, search: {size: 1},
		context: {kind: summarize, trigger: {kind: prompt_tokens, max: 220}}}`, url)), "--out", dir)
	lines, _ := exported(t, dir)
	assert.Equal(t, []string{`{"expression":"2+3"}`, `{"answer":5}`}, exportedColumn(lines, "messages.@reverse.0.tool_calls.0.function.arguments"))
	assert.Equal(t, "5", lines[0].Get(`messages.#(role=="tool").content`).Str)
	assert.Contains(t, lines[1].Get("messages").Raw, "my notes")
	assert.Equal(t, `["calculator","submit"]`, gjson.Get(lines[1].Get("tools").Str, "#.function.name").Raw)
}

// Value probes and pruned rollouts have rows too.
func TestExportTakesTheRolloutsOfATreeThatEnded(t *testing.T) {
	slowtest.Mark(t)
	for _, search := range []string{"{kind: vineppo, chains: 2, probes: 1}", "{kind: beam}", "{kind: spo-tree, widths: [2, 2]}"} {
		dir := newDir(t)
		ran(t, repository+"/examples/countdown.yaml", "--out", dir, "--set", "tasks.count=1", "--set", "search="+search)
		var want []string
		for _, s := range samplesIn(t, dir) {
			if s.Kind == dataset.KindTask && s.Valid {
				want = append(want, string(s.RolloutID))
			}
		}
		lines, _ := exported(t, dir, "--keep-truncated")
		assert.ElementsMatch(t, want, exportedColumn(lines, "rollout_id"), search)
		for _, l := range lines {
			assert.Equal(t, `["system","user","assistant"]`, l.Get("messages.#.role").Raw, "the segments of a reply are one message")
		}
	}
}

func TestExportGivesEachAgentOfAProgramAConversation(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	program := textFile(t, "agent.py", `
import json, urllib.request
async def play(messages, base_url, api_key):
    def ask(messages):
        body = json.dumps({"model": "any", "messages": messages}).encode()
        request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key, "Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
            return json.load(reply)["choices"][0]["message"]
    first = ask(messages)
    ask([{"role": "system", "content": "Help."}, {"role": "user", "content": "1 2"}])
    ask([*messages, first, {"role": "user", "content": "Again."}])
    return 1
`)
	dir := newDir(t)
	ran(t, jobFile(t, fmt.Sprintf("{tasks: %q, player: {kind: program, path: %q}, policy: tinylm, search: {size: 1}, agent: {max_tokens: 4}, python: {workers: 1}}",
		textFile(t, "tasks.jsonl", `{"prompt": "3 5"}`), program)), "--out", dir)
	lines, _ := exported(t, dir, "--keep-truncated")
	assert.ElementsMatch(t, []string{`["user","assistant","user","assistant"]`, `["system","user","assistant"]`}, exportedColumn(lines, "messages.#.role"))
	assert.Len(t, slices.Compact(exportedColumn(lines, "agent")), 2)
}

func TestExportChoosesEachAgentByItsOwnReward(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	program := textFile(t, "game.py", `
import json, urllib.request
games = iter([{"x": 1, "o": 0.25}, {"x": -1, "o": 0.75}, {"x": 0, "o": None}])
async def play(messages, base_url, api_key):
    for player in "xo":
        body = json.dumps({"model": player, "messages": messages}).encode()
        request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()
    return {"agents": next(games)}
`)
	dir := newDir(t)
	ran(t, jobFile(t, fmt.Sprintf("{tasks: %q, player: {kind: program, path: %q, models: {x: policy, o: policy}}, policy: tinylm, search: {size: 3}, agent: {max_tokens: 4}, python: {workers: 1}}",
		textFile(t, "tasks.jsonl", `{"prompt": "3 5"}`), program)), "--out", dir)
	for _, c := range []struct {
		flag string
		want []string
	}{
		{"--reward=>0.5", []string{`["x",1.0]`, `["o",0.75]`}},
		{"--per-task=1", []string{`["x",1.0]`, `["o",0.75]`}},
		{"--reward=none", []string{`["o",null]`}},
	} {
		t.Run(c.flag, func(t *testing.T) {
			lines, _ := exported(t, dir, "--keep-truncated", c.flag)
			assert.ElementsMatch(t, c.want, exportedColumn(lines, "[agent,reward]"))
		})
	}
}

func TestExportOfOlderFormats(t *testing.T) {
	const released = releasedRuns + "/"
	now, _ := exported(t, released+"v3")
	for _, run := range []string{"v1", "v2"} {
		lines, _ := exported(t, released+run)
		assert.Equal(t, gjson.Get(now[0].Get("tools").Str, "#.function.name").Raw, gjson.Get(lines[0].Get("tools").Str, "#.function.name").Raw, run)
		assert.Equal(t, "calculator", lines[0].Get("messages.2.tool_calls.0.function.name").Str, run)
	}
	const own = `[{"type": "function", "function": {"name": "mine"}}]`
	lines, _ := exported(t, released+"v1", "--tools", textFile(t, "tools.json", own))
	assert.JSONEq(t, own, lines[0].Get("tools").Str)
}

func TestExportIsRefusedAndKeepsTheOldFile(t *testing.T) {
	const v1, v3 = releasedRuns + "/v1", releasedRuns + "/v3"
	out := textFile(t, "sft.jsonl", "old")
	killed := filepath.Dir(textFile(t, "manifest.json", `{"format": 6, "run_id": "r", "state": "open", "shards": []}`))
	for _, tc := range []struct {
		want string
		args []string
	}{
		{"must end with .jsonl or .parquet", []string{v3, "--out", "sft.csv"}},
		{"--per-task: -1", []string{v3, "--per-task", "-1"}},
		{"reward", []string{v3, "--reward", "high"}},
		{"ended before it had written one", []string{killed}},
		{"because none matches", []string{v3, "--source", "nowhere"}},
		{"releases before 0.5.0", []string{releasedRuns + "/0.2.0/tree-folds/run", "--notes", "--keep-truncated"}},
		{"has its own tools", []string{v3, "--tools", out}},
		{"a JSON list of tools", []string{v1, "--tools", textFile(t, "tools.json", "null")}},
		{"nowhere", []string{"nowhere"}},
		{"sft.jsonl: no such file", []string{v3, "--out", filepath.Join(t.TempDir(), "nowhere", "sft.jsonl")}},
	} {
		code, _, errs := focus(t, append([]string{"export", "--out", out}, tc.args...)...)
		assert.NotEqual(t, cmd.ExitDone, code, tc.args)
		assert.Contains(t, errs, tc.want)
	}
	text, err := os.ReadFile(out)
	require.NoError(t, err)
	assert.Equal(t, "old", string(text))
}
