package program

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/dataset/taskfile"
	"focus/internal/fault/notice"
	"focus/rollout"
)

// The reader of data sets says what the truth of a row is.
func TestTheFileOfATaskHasNoTruth(t *testing.T) {
	const ask = `{"role": "user", "content": "KEPT"}`
	for i, row := range []string{
		`{"prompt": "KEPT", "answer": "SECRET", "extra_info": "{\"answer\": \"SECRET\"}"}`,
		`{"prompt": "KEPT", "Answer ": "SECRET"}`,
		`{"prompt": "KEPT", "label": "SECRET"}`,
		`{"prompt": [` + ask + `, {"role": "model", "content": "SECRET"}]}`,
		`{"conversations": [{"from": "human", "value": "KEPT"}, {"from": "ChatGPT", "value": "SECRET"}]}`,
		`{"question": [[` + ask + `, {"role": "assistant", "content": "SECRET"}]]}`,
		`{"prompt": "[{'role': 'user', 'content': 'KEPT'}, {'role': 'assistant', 'content': 'SECRET'}]"}`,
		`{"prompt": [` + ask + `, "{\"role\": \"assistant\", \"content\": \"SECRET\"}"]}`,
		`{"input": [` + ask + `, {"type": "reasoning", "summary": [{"type": "text", "text": "SECRET"}]}, {"type": "function_call", "name": "f", "arguments": {"a": "SECRET"}}]}`,
		`{"prompt": "a", "truth": "SECRET", "test_cases": ["SECRET"], "tools": "[{\"name\": \"KEPT\", \"parameters\": {\"properties\": {\"answer\": {}}}}]"}`,
	} {
		t.Run(fmt.Sprint("row ", i), func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "tasks.jsonl")
			require.NoError(t, os.WriteFile(file, []byte(row), 0o600))
			set, err := taskfile.Open(t.Context(), taskfile.Config{Paths: []string{file}})
			require.NoError(t, err, row)
			task, err := set.Task(0)
			require.NoError(t, err, row)
			require.NoError(t, set.Close())
			require.Contains(t, string(task.Truth), "SECRET", row)
			given, err := taskFile(task, "")
			require.NoError(t, err)
			require.NotContains(t, string(given), "SECRET", row)
			require.Contains(t, string(given), "KEPT", row)
		})
	}
}

func TestNamedColumnsAreRemovedAndOthersStay(t *testing.T) {
	task := rollout.Task{
		Row:   []byte(`{"label": "cat", "Teacher-Hint": "SECRET", "meta": {"gold": "SECRET", "level": 12345678901234567890, "answer": "SECRET"}}`),
		Truth: []byte(`"SECRET"`), Messages: []rollout.Message{rollout.User("go")},
	}
	task.Original.TruthColumn = "meta.gold"
	got, err := taskFile(task, "teacher_hint")
	require.NoError(t, err)
	require.Equal(t, `{"label":"cat","messages":[{"role":"user","content":"go"}],"meta":{"level":12345678901234567890}}`, string(got))

	var warnings notice.Channel
	p := &Player{job: Job{Warnings: &warnings}}
	p.warnOfRemovedColumns(task, got)
	p.warnOfRemovedColumns(task, got)
	require.Len(t, warnings.Texts(), 1)
	require.Contains(t, warnings.Texts()[0], ": Teacher-Hint, meta.answer, meta.gold.")
}

func TestOnlyTheLastReplyOfAConversationIsRemoved(t *testing.T) {
	const example = `{"content":"a","role":"user"},{"content":"b","role":"assistant"},{"content":"c","role":"user"}`
	task := rollout.Task{Row: []byte(`{"chat": [` + example + `, {"role": "assistant", "content": "SECRET"}], "note": "{\"level\": 3}"}`)}
	got, err := taskFile(task, "")
	require.NoError(t, err)
	require.JSONEq(t, `{"chat": [`+example+`], "note": "{\"level\": 3}", "messages": null}`, string(got))
}
