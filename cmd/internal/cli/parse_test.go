package cli

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job/kinds"
	"focus/rollout"
)

const cityTools = `[{"name": "get_weather", "parameters": {"type": "object", "properties": {"days": {"type": "integer"}}}}]`

func TestParse(t *testing.T) {
	reply := textFile(t, "reply.txt", "It asks.</think>Looking.\n<function=get_weather><parameter=days>2</parameter></function></tool_call>")
	bare := textFile(t, "bare.json", cityTools)
	wrapped := textFile(t, "tools.json", `[{"type": "function", "function": `+strings.Trim(cityTools, "[]")+`}]`)
	for _, tools := range []string{bare, wrapped} {
		args := []string{"parse", "--dialect", "qwen3_xml", "--thinking", "--tools", tools, reply}
		code, out, errs := focus(t, args...)
		require.Equal(t, ExitDone, code, errs)
		require.Equal(t, `status malformed

reasoning
  It asks.

content
  Looking.
  <function=get_weather><parameter=days>2</parameter></function></tool_call>

attempts
  bytes 25 to 35: malformed, a tag of a tool call stands outside of a call: "<function="

message to the model
  Your tool call could not be read, so nothing ran: a tag of a tool call stands outside of a call. Correct this and send every call of the turn again.
`, out)
		code, out, errs = focus(t, append(args, "--accept", "duplicate_keys,missing_marker")...)
		require.Equal(t, ExitDone, code, errs)
		require.Equal(t, `status ok

reasoning
  It asks.

content
  Looking.

calls
  get_weather {"days": 2} (id call_0)

attempts
  bytes 25 to 99: ok, get_weather, accepted by missing_marker
`, out)
		_, out, _ = focus(t, append(args, "--accept", "missing_marker", "--truncated", "--json")...)
		var got parsed
		require.NoError(t, json.Unmarshal([]byte(out), &got))
		require.Equal(t, rollout.ParseMalformed, got.Status)
		require.Empty(t, got.Calls)
	}
}

func TestParseReadsStandardInput(t *testing.T) {
	root := command(kinds.Builtin())
	var out bytes.Buffer
	root.SetArgs([]string{"parse", "--dialect", "hermes", "--json", "-"})
	root.SetIn(strings.NewReader(`<tool_call>{"name": "f"}</tool_call>`))
	root.SetOut(&out)
	require.NoError(t, root.ExecuteContext(t.Context()))
	require.JSONEq(t, `{"status": "ok", "reasoning": "", "content": "", "calls": [{"id": "call_0", "name": "f", "arguments": {}}],
		"attempts": [{"status": "ok", "name": "f", "start": 0, "end": 36}]}`, out.String())
}

const goodCase = `{"id": "a", "dialect": "hermes", "start": "content", "text": "Hi", "want": {"content": "Hi", "reasoning": null, "calls": [], "status": "none"}}`

func TestParseCases(t *testing.T) {
	call := `{"id": "b", "dialect": "jamba", "note": "numbers", "text": "<tool_calls>[{\"name\": \"f\", \"arguments\": {\"a\": 1, \"b\": 2.50}}]</tool_calls>",
		"want": {"content": "", "status": "ok", "calls": [{"name": "f", "arguments": {"b": 25e-1, "a": 1.0}}]}}`
	call = strings.ReplaceAll(call, "\n", "")
	same := goodCase + "\n\n" + call + "\n"
	code, out, errs := focus(t, "parse", "--cases", textFile(t, "cases.jsonl", same))
	require.Equal(t, ExitDone, code, errs)
	require.Equal(t, "2 cases, 0 differ\n", out)

	var z bytes.Buffer
	w := gzip.NewWriter(&z)
	_, err := w.Write([]byte(same + strings.Replace(call, "25e-1", "2", 1)))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	packed := textFile(t, "cases.jsonl.gz", z.String())
	code, out, errs = focus(t, "parse", "--cases", packed)
	require.Equal(t, ExitBroke, code)
	require.Empty(t, errs)
	require.Equal(t, `line 4, b, jamba: numbers
  call 1
    got  "f {\"a\": 1, \"b\": 2.50}"
    want "f {\"b\": 2, \"a\": 1.0}"
  text "<tool_calls>[{\"name\": \"f\", \"arguments\": {\"a\": 1, \"b\": 2.50}}]</tool_calls>"

3 cases, 1 differ
`, out)
	code, out, _ = focus(t, "parse", "--cases", packed, "--dialect", "hermes")
	require.Equal(t, ExitDone, code)
	require.Equal(t, "1 cases, 0 differ\n", out)
	_, out, _ = focus(t, "parse", "--cases", packed, "--json")
	lines := strings.Split(strings.TrimSpace(out), "\n")
	require.Len(t, lines, 2)
	require.JSONEq(t, `{"cases": 3, "differ": 1}`, lines[1])
}

func TestParseRefuses(t *testing.T) {
	reply := textFile(t, "reply.txt", "Hi")
	broken := func(line string) string { return textFile(t, "cases.jsonl", goodCase+"\n"+line) }
	for _, c := range []struct {
		name string
		args []string
		want string
	}{
		{"no dialect", []string{reply}, "--dialect is missing"},
		{"no file", []string{"--dialect", "hermes"}, "want one file"},
		{"file that is not there", []string{"--dialect", "hermes", "nowhere.txt"}, "nowhere.txt"},
		{"unknown dialect", []string{"--dialect", "hermse", reply}, `no dialect is called "hermse"; did you mean "hermes"?`},
		{"unknown leniency", []string{"--dialect", "hermes", "--accept", "all", reply}, `no leniency is called "all" (known: missing_marker, duplicate_keys, complete_calls)`},
		{"leniency without calls", []string{"--dialect", "text", "--accept", "duplicate_keys", reply}, "reads no tool calls"},
		{"tools that are no list", []string{"--dialect", "hermes", "--tools", textFile(t, "t.json", `{"name": "f"}`), reply}, "is not a JSON list of tools"},
		{"a tool without a name", []string{"--dialect", "hermes", "--tools", textFile(t, "t.json", `[{"name": "f"}, {}]`), reply}, "tool 2 has no name"},
		{"cases and a file", []string{"--cases", broken(""), reply}, "none with --cases"},
		{"cases and tools", []string{"--cases", broken(""), "--tools", reply}, "tools"},
		{"a line that is no JSON", []string{"--cases", broken("{")}, "cases.jsonl: line 2: unexpected end of JSON input"},
		{"a case without a status", []string{"--cases", broken(`{"dialect": "hermes"}`)}, `cases.jsonl: line 2: want.status is ""`},
		{"a case of an unknown dialect", []string{"--cases", broken(strings.Replace(goodCase, "hermes", "hermse", 1))}, `cases.jsonl: line 2: no dialect is called "hermse"; did you mean "hermes"?`},
		{"no case of a dialect", []string{"--cases", broken(""), "--dialect", "glm"}, "has no case of dialect glm"},
		{"no case at all", []string{"--cases", textFile(t, "cases.jsonl", "")}, "has no case"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, _, errs := focus(t, append([]string{"parse"}, c.args...)...)
			require.Equal(t, ExitRefused, code)
			require.Contains(t, errs, c.want)
		})
	}
}

// The text of a model must not control the terminal of the reader.
func TestParseShowsNoControlCharacters(t *testing.T) {
	code, out, errs := focus(t, "parse", "--dialect", "hermes", "--accept", "duplicate_keys, complete_calls", textFile(t, "reply.txt", "red \x1b[31m\u009b31m\nnext\tline é"))
	require.Equal(t, ExitDone, code, errs)
	require.Contains(t, out, `red \x1b[31m\u009b31m`+"\n  next\tline é")

	const start = `{"dialect": "hermes", "want": {"status": "ok"}, "id": "a\u001b[2J"`
	code, out, _ = focus(t, "parse", "--cases", textFile(t, "cases.jsonl", start+`, "text": ""}`))
	require.Equal(t, ExitBroke, code)
	require.Contains(t, out, `"a\x1b[2J"`)
	require.NotContains(t, out, "\x1b")
	code, _, errs = focus(t, "parse", "--cases", textFile(t, "cases.jsonl", start+"}"))
	require.Equal(t, ExitRefused, code)
	require.Contains(t, errs, "line 1: the case has no text")
}

// A file of conversations can say null where there are no tools, as transformers does.
func TestToolsCanBeNull(t *testing.T) {
	list, err := readTools(textFile(t, "tools.json", "null"))
	require.NoError(t, err)
	require.Equal(t, "null", string(list))
}
