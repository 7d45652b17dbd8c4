package jobs

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/dataset"
	"focus/internal/testkit/slowtest"
)

// targetsOf returns each reply that a trainer would train, as the contents of all messages up to it.
func targetsOf(lines []gjson.Result) (targets [][]string) {
	for _, l := range lines {
		messages := l.Get("messages").Array()
		for i := int(l.Get("prompt.#").Int()); i < len(messages); i++ {
			if messages[i].Get("role").Str == "assistant" {
				targets = append(targets, exportedColumn(messages[:i+1], "content"))
			}
		}
	}
	return targets
}

// witnessAPI is a chat API that records each request with its reply, in the form of [targetsOf].
type witnessAPI struct {
	mu             sync.Mutex
	replies, notes [][]string
}

// reply gives the same text in each turn, so that no text tells the replies apart.
func (w *witnessAPI) reply(r gjson.Result) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := exportedColumn(r.Get("messages").Array(), "content")
	tools := r.Get("tools").Raw
	switch {
	case len(seen) == 1:
		return `{"content": "OK"}`
	case !strings.Contains(tools, "calculator") && strings.Contains(seen[0], "JSON") && len(seen) == 2:
		return `{"content": "malformed notes"}`
	case !strings.Contains(tools, "calculator"):
		const notes = `{"facts": ["5"], "done": [], "open": [], "next": "add"}`
		w.notes = append(w.notes, append(seen, notes))
		return fmt.Sprintf(`{"content": %q}`, notes)
	}
	text := strings.Repeat("I add <two> numbers. ", 10) + "Now."
	w.replies = append(w.replies, append(seen, text))
	name, arguments := "calculator", `{"expression": "2+3"}`
	if len(w.replies)%8 == 0 {
		name, arguments = "submit", `{"answer": 5}`
	} else if len(seen) > 6 && strings.Contains(tools, "drop_messages") {
		name, arguments = "drop_messages", `{"from": 1, "to": 2}`
	}
	return fmt.Sprintf(`{"content": %q, "tool_calls": [{"id": "c", "type": "function", "function": {"name": %q, "arguments": %q}}]}`, text, name, arguments)
}

func TestExportHasEachRequestOfTheModelOnce(t *testing.T) {
	slowtest.Mark(t)
	const trigger = ", trigger: {kind: prompt_tokens, max: 450}"
	for _, c := range []struct {
		manager      string
		split, notes bool
	}{
		{"append_only", false, false},
		{"keep_recent, keep: 4" + trigger, true, false},
		{"context_tools", true, false},
		{"summarize" + trigger, false, true},
		{"summarize, memory_role: assistant, structured_summary: true" + trigger, true, true},
		{"prefix_summary, keep_recent_tokens: 60, window: 600, reserve_tokens: 150", true, true},
	} {
		t.Run(c.manager, func(t *testing.T) {
			api, dir := &witnessAPI{}, newDir(t)
			ran(t, jobFile(t, fmt.Sprintf(`{tasks: {count: 2}, env: calculator, policy: {kind: openai, url: %q}, search: {size: 1},
				agent: {max_steps: 30}, run: {concurrency: 1}, context: {kind: %s}}`, chatAPI(t, api.reply), c.manager)), "--out", dir)
			require.Len(t, api.replies, 16)
			require.Equal(t, c.notes, len(api.notes) > 0)

			lines, _ := exported(t, dir)
			assert.ElementsMatch(t, api.replies, targetsOf(lines))
			assert.Equal(t, c.split, lines[0].Get("completion").Exists())
			lines, stderr := exported(t, dir, "--notes")
			assert.ElementsMatch(t, slices.Concat(api.replies, api.notes), targetsOf(lines))
			assert.Equal(t, c.split || c.notes, lines[0].Get("completion").Exists())
			assert.Contains(t, stderr, fmt.Sprintf("\n%d conversations with notes", len(api.notes)))
			for _, s := range samplesIn(t, dir) {
				if s.Kind == dataset.KindFold {
					assert.NotContains(t, fmt.Sprint(s.Info.Volatile.Fold.Contents), "I add", "a fold stores no copy of what it quotes")
				}
			}
		})
	}
}

func TestExportHasEachRequestOfAProgramOnce(t *testing.T) {
	slowtest.Mark(t)
	slowtest.NeedPython(t)
	program := textFile(t, "agent.py", `
import json, urllib.request
async def play(messages, base_url, api_key):
    history = []
    for turn in range(6):
        body = json.dumps({"model": "any", "messages": messages + history[-6:]}).encode()
        request = urllib.request.Request(base_url + "/chat/completions", body, {"Authorization": "Bearer " + api_key})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as reply:
            history += [json.load(reply)["choices"][0]["message"], {"role": "user", "content": f"result {turn}"}]
        if turn == 0:
            history += [{"role": "assistant", "content": "the program wrote this"}, {"role": "user", "content": "go on"}]
    return 1
`)
	asked := make(chan []string, 16)
	url := chatAPI(t, func(r gjson.Result) string {
		if r.Get("messages.0.content").Str == "the task" {
			asked <- append(exportedColumn(r.Get("messages").Array(), "content"), "same")
		}
		return `{"content": "same"}`
	})
	dir := newDir(t)
	ran(t, jobFile(t, fmt.Sprintf("{tasks: %q, player: {kind: program, path: %q}, policy: {kind: openai, url: %q}, search: {size: 1}, python: {workers: 1}}",
		textFile(t, "tasks.jsonl", `{"prompt": "the task"}`), program, url)), "--out", dir)
	var want [][]string
	for len(asked) > 0 {
		want = append(want, <-asked)
	}
	require.Len(t, want, 6)
	lines, _ := exported(t, dir)
	assert.ElementsMatch(t, want, targetsOf(lines))
}

// These runs have branches, folds, given turns and subagents. Each request has its own seed.
func TestExportOfReleasedRunsHasOneTargetForEachRequest(t *testing.T) {
	for _, name := range []string{"0.2.0/tree-folds", "0.3.0/training-starts", "0.3.0/program", "0.4.0/two-agents", "0.4.0/pictures"} {
		dir := releasedRuns + "/" + name + "/run"
		seeds := map[int64]bool{}
		for _, s := range samplesIn(t, dir) {
			for _, turn := range s.Info.Turns {
				if s.Kind == dataset.KindTask && !s.Unused() {
					seeds[turn.Seed] = true
				}
			}
		}
		lines, _ := exported(t, dir, "--keep-truncated")
		assert.Equal(t, len(seeds), len(targetsOf(lines)), name)
	}
}

func TestExportKeepsTheColumnsOfTasks(t *testing.T) {
	slowtest.Mark(t)
	tasks := textFile(t, "tasks.jsonl", `{"prompt": "a", "answer": 1, "level": 1, "share": 1, "labels": [1], "source": "web", "task_source": true}
{"prompt": "b", "answer": "x", "level": 2, "share": 0.5}`)
	dir := newDir(t)
	url := chatAPI(t, func(gjson.Result) string { return `{"content": "1"}` })
	ran(t, jobFile(t, fmt.Sprintf("{tasks: %q, reward: exact, policy: {kind: openai, url: %q}, search: {size: 1}}", tasks, url)), "--out", dir)
	const columns = "[source,answer,level,share,task_labels,task_task_source,task_source]"
	lines, _ := exported(t, dir, "--keep-columns")
	assert.ElementsMatch(t, []string{`["","1",1,1.0,"[1]","web",true]`, `["","x",2,0.5,null,null,null]`}, exportedColumn(lines, columns))
	lines, _ = exported(t, dir)
	assert.Equal(t, `["messages","tools","task_id","rollout_id","source","agent","reward"]`, lines[0].Get("@keys").Raw)
}
