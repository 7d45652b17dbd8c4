package taskfile

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/rollout"
)

func taskFile(t testing.TB, content string) string {
	path := filepath.Join(t.TempDir(), "sums.jsonl")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	return path
}

func rows(t testing.TB, content string) []rollout.Task {
	t.Helper()
	table, err := Read(t.Context(), taskFile(t, content), Options{})
	require.NoError(t, err)
	return table.Tasks
}

func TestRead(t *testing.T) {
	path := taskFile(t, "\xEF\xBB\xBF"+`{"id": "one", "prompt": "1+1?", "answer": 2, "level": 1.50, "tags": ["a", "b"]}`+"\r\n"+
		"\r\n   \n"+
		`{"id": 7, "messages": [{"role": "system", "content": "s"}, {"role": "user", "content": "u"}], "truth": {"x": [1]}, "seed": 9223372036854775807}`+"\n"+
		`{"prompt": [{"role": "user", "content": "u"}]}`)
	table, err := Read(t.Context(), path, Options{})
	require.NoError(t, err)
	tasks := table.Tasks
	require.Len(t, tasks, 3)
	require.Equal(t, rollout.Task{
		ID: "one", Family: "sums", Index: 0, Origin: path + ":1", Seed: rollout.DeriveSeed("task", "one"),
		Messages: []rollout.Message{rollout.User("1+1?")}, Truth: json.RawMessage("2"),
		Meta: json.RawMessage(`{"level":1.5,"tags":["a","b"]}`),
		Row:  json.RawMessage(`{"id":"one","prompt":"1+1?","answer":2,"level":1.50,"tags":["a","b"],"messages":null,"seed":null,"truth":null}`),
		Original: rollout.Original{
			Meta: json.RawMessage(`{"level":1.50,"tags":["a","b"]}`),
			Row:  json.RawMessage(`{"id":"one","prompt":"1+1?","answer":2,"level":1.50,"tags":["a","b"]}`),
		},
	}, tasks[0])
	require.Equal(t, path+":4", tasks[1].Origin)
	require.Equal(t, rollout.TaskID("7"), tasks[1].ID)
	require.Equal(t, int64(1<<63-1), tasks[1].Seed)
	require.Equal(t, []rollout.Message{rollout.System("s"), rollout.User("u")}, tasks[1].Messages)
	require.Equal(t, `{"x":[1]}`, string(tasks[1].Truth))
	require.Nil(t, tasks[1].Meta)
	require.Len(t, tasks[2].ID, 16, "named by its row")
	require.Equal(t, 2, tasks[2].Index)

	again, err := Read(t.Context(), path, Options{})
	require.NoError(t, err)
	require.Equal(t, table, again)
}

func TestMessagesWithCalls(t *testing.T) {
	tasks := rows(t, strings.ReplaceAll(`{"messages": [{"role": "user", "content": "u"},
{"role": "assistant", "content": null, "reasoning_content": "hm", "tool_calls": [
{"id": "c1", "type": "function", "function": {"name": "f", "arguments": "{\"a\": 1.0}"}},
{"name": "g", "arguments": {"b": 2}}, {"name": "h"}]},
{"role": "tool", "content": "3", "tool_call_id": "c1", "name": "f"}]}`, "\n", " "))
	m := tasks[0].Messages
	require.Equal(t, "hm", m[1].Reasoning)
	require.Equal(t, []rollout.ToolCall{
		{ID: "c1", Name: "f", Arguments: json.RawMessage(`{"a": 1.0}`)},
		{Name: "g", Arguments: json.RawMessage(`{"b":2}`)},
		{Name: "h", Arguments: json.RawMessage(`{}`)},
	}, m[1].ToolCalls)
	require.Equal(t, "c1", m[2].ToolCallID)
}

// Of several candidates the first one that is not null counts, and what a row says itself.
func TestWhatCounts(t *testing.T) {
	for name, c := range map[string]struct {
		line     string
		messages []rollout.Message
		truth    string
	}{
		"first present":     {`{"messages": null, "question": "q", "problem": "p", "answer": null, "label": 0}`, []rollout.Message{rollout.User("q")}, "0"},
		"both of today":     {`{"prompt": "a", "messages": [], "answer": 1, "truth": 2}`, []rollout.Message{rollout.User("a")}, "2"},
		"system column":     {`{"prompt": "a", "system_prompt": "s"}`, []rollout.Message{rollout.System("s"), rollout.User("a")}, ""},
		"system in prompt":  {`{"prompt": [{"role": "developer", "content": "d"}, {"role": "user", "content": "a"}], "system": "s"}`, []rollout.Message{rollout.System("d"), rollout.User("a")}, ""},
		"instruction":       {`{"instruction": "Translate.", "input": "Haus", "output": "house"}`, []rollout.Message{rollout.User("Translate.\n\nHaus")}, `"house"`},
		"parts":             {`{"prompt": [{"role": "user", "content": [{"type": "text", "text": "a"}, {"type": "input_text", "text": "b"}]}]}`, []rollout.Message{rollout.User("ab")}, ""},
		"last message":      {`{"messages": [{"role": "user", "content": "a"}, {"role": "assistant", "content": "b"}]}`, []rollout.Message{rollout.User("a")}, `"b"`},
		"truth and message": {`{"messages": [{"role": "user", "content": "a"}, {"role": "assistant", "content": "b"}], "answer": {"b": 1.0, "a": null}}`, []rollout.Message{rollout.User("a")}, `{"b":1}`},
	} {
		t.Run(name, func(t *testing.T) {
			task := rows(t, c.line)[0]
			require.Equal(t, c.messages, task.Messages)
			require.Equal(t, c.truth, string(task.Truth))
		})
	}
}

// Tools are read in the forms that data sets have. Names of tools are left to the environment.
func TestTools(t *testing.T) {
	schema := `{"type":"object","properties":{"z":{},"a":{}}}`
	want := []rollout.ToolSchema{{Name: "f", Description: "d", Parameters: json.RawMessage(schema)}}
	for name, tools := range map[string]string{
		"flat":         `[{"type": "function", "name": "f", "description": "d", "parameters": ` + schema + `}]`,
		"function":     `[{"type": "function", "function": {"name": "f", "description": "d", "parameters": ` + schema + `, "strict": null}}]`,
		"text":         `"[{\"name\": \"f\", \"description\": \"d\", \"parameters\": ` + strings.ReplaceAll(schema, `"`, `\"`) + `}]"`,
		"list of text": `["{\"name\": \"f\", \"description\": \"d\", \"parameters\": ` + strings.ReplaceAll(schema, `"`, `\"`) + `}", "search"]`,
	} {
		require.Equal(t, want, rows(t, `{"prompt": "a", "tools": `+tools+`}`)[0].Tools, name)
	}
}

// Some data sets repeat their rows on purpose.
func TestRepeatedRows(t *testing.T) {
	tasks := rows(t, strings.Repeat(`{"prompt": "a"}`+"\n", 3))
	require.Len(t, tasks, 3)
	require.NotEqual(t, tasks[0].ID, tasks[1].ID)
	require.NotEqual(t, tasks[1].ID, tasks[2].ID)
}

func TestLongLines(t *testing.T) {
	slowtest.Mark(t)
	long := strings.Repeat("x", 3<<20)
	tasks := rows(t, `{"prompt": "`+long+`"}`+"\n"+`{"prompt": "y"}`)
	require.Equal(t, long, tasks[0].Messages[0].Content)
	require.Len(t, tasks, 2)
}

// A prompt can be made from several columns.
func TestPromptFromColumns(t *testing.T) {
	path := taskFile(t, `{"question": "2+2?", "choices": ["3", "4"], "answer": 1, "from": {"year": 2020}}`+"\n")
	table, err := Read(t.Context(), path, Options{Columns: Columns{Prompt: "{question} ({from.year})\n{choices}\nReply {with} one letter: {}"}})
	require.ErrorContains(t, err, "the row has no {with}")
	require.Nil(t, table)
	table, err = Read(t.Context(), path, Options{Columns: Columns{Prompt: "{question} ({from.year})\n{choices}\nReply with one letter: {}"}})
	require.NoError(t, err)
	require.Equal(t, "2+2? (2020)\nA. 3\nB. 4\nReply with one letter: {}", table.Tasks[0].Messages[0].Content)
}

// Parts of a data set often number their rows from 0 again. A column that the user names must
// be right.
func TestRepeatedIDs(t *testing.T) {
	path := taskFile(t, `{"id": 0, "prompt": "a"}`+"\n"+`{"id": 0, "prompt": "b"}`+"\n")
	table, err := Read(t.Context(), path, Options{})
	require.NoError(t, err)
	require.Equal(t, rollout.TaskID("0"), table.Tasks[0].ID)
	require.NotEqual(t, rollout.TaskID("0"), table.Tasks[1].ID)
	_, err = Read(t.Context(), path, Options{Columns: Columns{ID: "id"}})
	require.ErrorContains(t, err, `:2: id "0" is also in `+path+":1")
}

// Each bad row is reported with its file, its line and a way to correct it.
func TestBadRows(t *testing.T) {
	for name, c := range map[string]struct{ line, reason, fix string }{
		"cut":               {`{"prompt": "a"`, "not JSON: unexpected end", "one JSON object per row"},
		"not JSON":          {`prompt: a`, "not JSON", "one JSON object per row"},
		"a text":            {`"a"`, `"a", want an object`, "one JSON object per row"},
		"two objects":       {`{"prompt": "a"} {"prompt": "b"}`, "after top-level value", "one JSON object per row"},
		"trailing comma":    {`{"prompt": "a"},`, "after top-level value", "one JSON object per row"},
		"not UTF-8":         {"{\"prompt\": \"\xff\"}", "not UTF-8", "UTF-8"},
		"no prompt":         {`{"text": "a", "n": 1}`, "only the columns n, text", "tasks.columns.prompt"},
		"prompt of null":    {`{"prompt": null}`, "no prompt", "tasks.columns.prompt"},
		"empty prompt":      {`{"prompt": ""}`, "prompt is empty", "write"},
		"number as prompt":  {`{"prompt": 1}`, "prompt is 1", "a text, or a list"},
		"no messages":       {`{"messages": [{"role": "assistant", "content": "a"}]}`, "messages is [", "at least one"},
		"only the answer":   {`{"messages": [{"role": "assistant", "content": "a"}]}`, "messages is [", "not the assistant's"},
		"role":              {`{"messages": [{"role": "robot", "content": "a"}]}`, `messages[0]: role is "robot"`, "role"},
		"no content":        {`{"messages": [{"role": "user"}]}`, "messages[0]: no content", "content"},
		"content of images": {`{"messages": [{"role": "user", "content": [{"type": "image_url"}]}]}`, `a part of type "image_url"`, "content (a text)"},
		"content of 1":      {`{"messages": [{"role": "user", "content": 1}]}`, "content is 1, want a text", "content"},
		"bad arguments":     {`{"messages": [{"role": "assistant", "tool_calls": [{"name": "f", "arguments": "{"}]}]}`, "tool_calls[0]", "tool_calls"},
		"tools":             {`{"prompt": "a", "tools": [{"type": "function"}]}`, "tools[0] is {", "function"},
		"empty id":          {`{"id": "", "prompt": "a"}`, `id is ""`, "leave it out"},
		"id of 1.5":         {`{"id": 1.5, "prompt": "a"}`, "id is 1.5", "text or an integer"},
		"seed of text":      {`{"seed": "1", "prompt": "a"}`, `seed is "1"`, "integer"},
		"seed too large":    {`{"seed": 9223372036854775808, "prompt": "a"}`, "seed is 9223372036854775808", "63 bits"},
	} {
		t.Run(name, func(t *testing.T) {
			path := taskFile(t, `{"id": "first", "prompt": "a"}`+"\n"+`{"prompt": "same"}`+"\n\n"+c.line+"\n")
			_, err := Read(t.Context(), path, Options{})
			e, ok := errors.AsType[*RowError](err)
			require.True(t, ok, "%v", err)
			require.Equal(t, path+":4", e.Origin)
			require.Contains(t, e.Reason, c.reason)
			require.Contains(t, e.Fix, c.fix)
			require.NotContains(t, err.Error(), "\n")
		})
	}
}

func TestBadFiles(t *testing.T) {
	for name, c := range map[string]struct{ content, want string }{
		"workbook":   {"PK\x03\x04", "save the sheet as CSV"},
		"Git LFS":    {"version https://git-lfs.github.com/spec/v1\n", "git lfs pull"},
		"two lists":  {`[{"prompt": "a"}] [{"prompt": "b"}]`, "more follows the end of the list"},
		"by columns": {`{"prompt": {"0": "a", "1": "b"}}`, `orient="records"`},
		"binary":     {"SQLite format 3\x00", "no dataset: tasks can come from JSONL"},
		"parquet":    {"PAR1 and no more", "sums.jsonl: "},
		"Arrow":      {"ARROW1 and no more", "sums.jsonl: "},
		"stream":     {"\xFF\xFF\xFF\xFF\x08\x00\x00\x00\x00", "sums.jsonl: "},
		"gzip":       {"\x1F\x8B and no more", "sums.jsonl: "},
		"list":       {`[{"prompt": "a"}, {"prompt"]`, "sums.jsonl: row 2: not JSON"},
		"open list":  {`[{"prompt": "a"}`, "sums.jsonl: row 1: not JSON"},
		"list of 1s": {`[{"prompt": "a"}, 1]`, "sums.jsonl: row 2: 1, want an object"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Read(t.Context(), taskFile(t, c.content), Options{})
			require.ErrorContains(t, err, c.want)
		})
	}
	_, err := Read(t.Context(), filepath.Join(t.TempDir(), "none.jsonl"), Options{})
	require.ErrorIs(t, err, os.ErrNotExist)
	_, err = Read(t.Context(), t.TempDir(), Options{})
	require.ErrorContains(t, err, "no state.json")
	require.Empty(t, rows(t, "\n\r\n"))
}

// For any bytes, each task is complete, and an error names the file.
func FuzzRead(f *testing.F) {
	for _, seed := range []string{
		`{"prompt":"a","id":1}`, "\xEF\xBB\xBF{\"messages\":[{\"role\":\"user\",\"content\":\"a\"}]}\r\n{", "[1]", "{\"prompt\":\"a\"}\n{\"prompt\":\"a\"}",
		`{"prompt":"a","seed":-1,"x":{"y":[1e400,-0.0,"\u2028\/"]}}`, "\x00", "{}", `{"messages":[{"role":"assistant","tool_calls":[{"function":{"name":"f","arguments":"{}"}}]}]}`,
		`{"question":"a","tools":"[{\"name\":\"f\"}]","a":{"b":null,"b":1}}`, `[{"prompt":"a"}]`, `{"messages":[]}`,
	} {
		f.Add([]byte(seed))
	}
	path := filepath.Join(f.TempDir(), "f.jsonl")
	f.Fuzz(func(t *testing.T, data []byte) {
		require.NoError(t, os.WriteFile(path, data, 0o600))
		table, err := Read(t.Context(), path, Options{})
		if err != nil {
			require.ErrorContains(t, err, path)
			return
		}
		seen := map[rollout.TaskID]bool{}
		for _, task := range table.Tasks {
			require.NotEmpty(t, task.ID)
			if len(task.Messages) == 0 {
				require.Regexp(t, `:\s*\[\s*\]`, string(task.Row), "only an empty list leaves the prompt to the environment")
			}
			require.False(t, seen[task.ID])
			seen[task.ID] = true
			for _, raw := range []json.RawMessage{task.Truth, task.Meta, task.Row} {
				require.True(t, raw == nil || json.Valid(raw), "%s", raw)
			}
		}
	})
}
