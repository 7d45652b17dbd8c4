package gateway

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/internal/testkit/slowtest"
	"focus/policy/openai"
)

const (
	// anyCall and callOfG are the openings of calls in the templates of these tests.
	anyCall  = `<tool_call>{"name": "`
	callOfG  = anyCall + `g", "arguments": {`
	endOfAny = `g", "arguments": {"n": 1}}</tool_call>`
	endOfG   = `"n": 1}}</tool_call>`
)

func TestEachAPIForcesACall(t *testing.T) {
	chat := body(user("go"))
	messages := obj{"messages": []obj{user("go")}, "tools": []obj{{"name": "f"}, {"name": "g"}}}
	responses := obj{"input": "go", "tools": []obj{{"name": "f"}, {"name": "g"}}}
	flatG := obj{"type": "function", "name": "g"}
	for _, c := range []struct {
		name, path     string
		request        obj
		choice         any
		tools, opening string
	}{
		{"required", chatPath, chat, "required", "f g", anyCall},
		{"a function", chatPath, chat, obj{"type": "function", "function": obj{"name": "g"}}, "f g", callOfG},
		{"allowed_tools", chatPath, chat, obj{"type": "allowed_tools", "allowed_tools": obj{"mode": "required", "tools": []obj{tool("g")}}}, "g", callOfG},
		{"any in Messages", messagesPath, messages, obj{"type": "any"}, "f g", anyCall},
		{"a tool in Messages", messagesPath, messages, obj{"type": "tool", "name": "g"}, "f g", callOfG},
		{"required in Responses", responsesPath, responses, "required", "f g", anyCall},
		{"a function in Responses", responsesPath, responses, flatG, "f g", callOfG},
		{"allowed_tools in Responses", responsesPath, responses, obj{"type": "allowed_tools", "mode": "required", "tools": []obj{flatG}}, "g", callOfG},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, plainTemplate, nil)
			rest := strings.TrimPrefix(anyCall+endOfAny, c.opening)
			answer := r.request(c.path, rest, with(c.request, "tool_choice", c.choice))
			require.Equal(t, turnsOf("tools "+c.tools, "user:go")+c.opening, r.prompt())
			require.Regexp(t, `"name":"g",.*"(arguments":"{\\"n\\": 1}"|input":{"n": 1})`, answer.Raw)
			require.NotContains(t, answer.Raw, "<tool_call>")
			require.Equal(t, []string{rest + "<|im_end|>"}, r.trainedText(r.end()))
		})
	}
}

func TestAForcedCallKeepsTheRow(t *testing.T) {
	for _, c := range []struct{ name, template, before string }{
		{"no reasoning", plainTemplate, ""},
		{"reasoning opened in the prompt", opensTemplate, ""},
		{"a block in each reply", blockTemplate, "<think>\n\n</think>"},
		{"a block in the last reply", lastBlockTemplate, ""},
		{"such a block that the prompt opens", lastBlockTemplate + "{% if add_generation_prompt %}<think>{% endif %}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, c.template, nil)
			reply := r.reply(endOfAny, with(body(user("go")), "tool_choice", "required"))
			r.reply(endOfG, with(body(user("go"), reply, result(reply, 0, "ok")), "tool_choice", tool("g")))
			require.Equal(t, turnsOf("tools f g", "user:go", "assistant:"+c.before+anyCall+endOfAny, "tool:ok")+c.before+callOfG, r.prompt())
			require.Equal(t, []string{endOfAny + "<|im_end|>" + endOfG + "<|im_end|>"}, r.trainedText(r.end()))
		})
	}
}

// The tokenizer has one id for "=f". If the opening ended with "=", the model could not call f as it has learned to.
func TestAnOpeningEndsBetweenTheModelsOwnIDs(t *testing.T) {
	r := openTemplate(t, tagTemplate, nil)
	reply := r.reply("=f>\n</function>\n</tool_call>", with(body(user("go")), "tool_choice", "required"))
	require.Equal(t, turnsOf("tools f g", "user:go")+"<tool_call>\n<function", r.prompt())
	require.Equal(t, obj{"name": "f", "arguments": "{}"}, callOf(reply, 0)["function"])
}

func TestAForbiddenCallComesAsText(t *testing.T) {
	onlyF := obj{"type": "allowed_tools", "allowed_tools": obj{"mode": "auto", "tools": []obj{tool("f")}}}
	for _, c := range []struct {
		name, template string
		choice         any
		want           string
	}{
		{"none", plainTemplate, "none", turnsOf("user:go")},
		{"none in a template that knows it", "{{ tool_choice }}" + plainTemplate, "none", "none" + turnsOf("tools f g", "user:go")},
		{"allowed_tools", plainTemplate, onlyF, turnsOf("tools f", "user:go")},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, c.template, nil)
			reply := r.reply("<think>hm</think>"+anyCall+endOfAny, with(body(user("go")), "tool_choice", c.choice))
			require.Equal(t, c.want, r.prompt())
			require.Equal(t, with(assistant(anyCall+endOfAny), "reasoning_content", "hm"), reply)

			r.reply("x", body(user("go"), reply, user("more")))
			require.Equal(t, turnsOf("tools f g", "user:go", "assistant:<think>hm</think>"+anyCall+endOfAny, "user:more"), r.prompt())
			require.Equal(t, []row{mainRow(1), mainRow(1)}, r.end().rows())
		})
	}
}

func TestAReplyEndsAtItsOnlyCall(t *testing.T) {
	const inList = `[TOOL_CALLS][{"name": "g", "arguments": {"n": 1}}`
	for _, c := range []struct{ name, template, kept, dropped, closing string }{
		{"a second call", plainTemplate, "Look." + anyCall + endOfAny, "And." + anyCall + endOfAny, ""},
		{"a malformed second call", plainTemplate, "Look." + anyCall + endOfAny, "<tool_call>{", ""},
		{"a list of calls", listTemplate, "Look." + inList, `, {"name": "f", "arguments": {}}]`, "]"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, c.template, nil)
			reply := r.reply(c.kept+c.dropped, with(body(user("go")), "parallel_tool_calls", false))
			require.Len(t, reply["tool_calls"], 1)
			require.Equal(t, "Look.", reply["content"])
			r.reply("x", body(user("go"), reply, result(reply, 0, "ok")))
			require.Equal(t, turnsOf("tools f g", "user:go", "assistant:"+c.kept+c.closing, "tool:ok"), r.prompt())
			f := r.end()
			require.Equal(t, []string{c.kept + "x<|im_end|>"}, r.trainedText(f))
			require.Equal(t, len(r.chat.Encode(c.dropped))+1, f.Counts["tokens.after_call"])
			requireWritable(t, buildRows(t, f.State))
		})
	}
}

func TestMessagesCanDisableParallelCalls(t *testing.T) {
	request := obj{"messages": []obj{user("go")}, "tools": []obj{{"name": "g"}}}
	for disabled, calls := range map[bool]int64{true: 1, false: 2} {
		request["tool_choice"] = obj{"type": "auto", "disable_parallel_tool_use": disabled}
		answer := openTemplate(t, plainTemplate, nil).request(messagesPath, strings.Repeat(anyCall+endOfAny, 2), request)
		require.Equal(t, calls, answer.Get("content.#").Int())
	}
}

func TestAChatAPIGetsTheChoiceOfTools(t *testing.T) {
	slowtest.Mark(t) // it loads the vocabulary of tiktoken
	sent := make(chan gjson.Result, 2)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		data, _ := io.ReadAll(req.Body)
		sent <- gjson.ParseBytes(data)
		const call = `{"id": "c", "type": "function", "function": {"name": "g", "arguments": "{}"}}`
		_, _ = io.WriteString(w, `{"choices": [{"finish_reason": "tool_calls", "message": {"content": "Look.", "tool_calls": [`+call+`,`+call+`]}}]}`)
	}))
	defer server.Close()
	api, err := openai.Open(openai.Config{URL: server.URL, Model: "m"})
	require.NoError(t, err)
	r := open(t)
	r.model, err = NewModel(agent.Config{Policy: api}, Rules{})
	require.NoError(t, err)
	r.session = r.newSession("task")

	request := with(with(body(user("go")), "tool_choice", "required"), "parallel_tool_calls", false)
	reply := r.ask("", request)
	require.Len(t, reply["tool_calls"], 1, "also if the API ignores the field")
	require.Equal(t, `["required",false,2]`, (<-sent).Get("[tool_choice,parallel_tool_calls,tools.#]").Raw)
	r.ask("", with(request, "messages", []obj{user("go"), reply, result(reply, 0, "ok")}))
	require.Equal(t, `["required",["go","Look.","ok"],1]`, (<-sent).Get("[tool_choice,messages.#.content,messages.1.tool_calls.#]").Raw)
}

func TestAForbiddenCallComesWithoutTheStopString(t *testing.T) {
	r := open(t)
	request := with(with(body(user("go")), "tool_choice", "none"), "stop", "Seen:")
	require.Equal(t, call("{}")+"\n", r.ask(call("{}")+"\nSeen: 4", request)["content"])
}
