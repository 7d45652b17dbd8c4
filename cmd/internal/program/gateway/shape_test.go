package gateway

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/policy"
	"focus/rollout"
)

const (
	messagesPath  = "/v1/messages"
	responsesPath = "/v1/responses"
)

func schemaWith(key string) obj { return obj{"required": []string{key}} }

func formatWith(key string) obj {
	return obj{"type": "json_schema", "json_schema": obj{"name": "S", "schema": schemaWith(key)}}
}

// asksFor returns the note for [schemaWith].
func asksFor(key string) string { return askForSchema + "\n" + `{"required": ["` + key + `"]}` }

func TestEachFieldShowsItsSchema(t *testing.T) {
	flat := obj{"type": "json_schema", "schema": schemaWith("x")}
	question := bodyWithoutTools(user("go"))
	for _, c := range []struct {
		name, path string
		request    obj
		note       string
	}{
		{"response_format", chatPath, with(question, "response_format", formatWith("x")), asksFor("x")},
		{"json_object", chatPath, with(question, "response_format", obj{"type": "json_object"}), askForObject},
		{"structured_outputs", chatPath, with(question, "structured_outputs", obj{"json": schemaWith("x")}), asksFor("x")},
		{"guided_json as a string", chatPath, with(question, "guided_json", `{"required":["\u00e9"]}`), asksFor("é")},
		{"text.format", responsesPath, obj{"input": "go", "text": obj{"format": with(flat, "description", "A sum.")}}, asksFor("x") + "\nA sum."},
		{"output_config", messagesPath, with(question, "output_config", obj{"format": flat}), asksFor("x")},
		{"output_format", messagesPath, with(question, "output_format", flat), asksFor("x")},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, plainTemplate, nil)
			r.request(c.path, "{}", c.request)
			require.Equal(t, turnsOf("user:go\n\n"+c.note), r.prompt())
			require.Equal(t, "go", r.end().Seed[0].Content, "rewards read the program's own messages")
		})
	}
}

func TestFormatsKeepOneRow(t *testing.T) {
	for _, c := range []struct {
		name string
		// keys has the key of the schema of each request, and notes what follows its message.
		keys, notes []string
	}{
		{"only the last request", []string{"", "", "x"}, []string{"", "", asksFor("x")}},
		{"each request", []string{"x", "x", "x"}, []string{asksFor("x"), "", ""}},
		{"another schema", []string{"x", "y", "y"}, []string{asksFor("x"), formatEnded + " " + asksFor("y"), ""}},
		{"none in between", []string{"x", "", "x"}, []string{asksFor("x"), formatEnded, asksFor("x")}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, plainTemplate, nil)
			var history []obj
			var want []string
			for i, key := range c.keys {
				history = append(history, user("go"))
				want = append(want, strings.TrimSpace("user:go\n\n"+c.notes[i]))
				request := bodyWithoutTools(history...)
				if key != "" {
					request["response_format"] = formatWith(key)
				}
				history = append(history, r.reply("abc", request))
				require.Equal(t, turnsOf(want...), r.prompt())
				want = append(want, "assistant:abc")
			}
			require.Equal(t, []row{mainRow(3)}, r.end().rows())
		})
	}
}

// LangGraph asks for its structured response with a history that ends with the last reply.
func TestASchemaBehindAReplyIsAMessageOfItsOwn(t *testing.T) {
	r := openTemplate(t, plainTemplate, nil)
	history := []obj{user("go")}
	history = append(history, r.reply("abc", bodyWithoutTools(history...)))
	history = append(history, r.reply("{}", with(bodyWithoutTools(history...), "response_format", formatWith("x"))))
	r.reply("{}", with(bodyWithoutTools(append(history, user("more"))...), "response_format", formatWith("x")))
	require.Equal(t, turnsOf("user:go", "assistant:abc", "user:"+asksFor("x"), "assistant:{}", "user:more"), r.prompt())
	require.Equal(t, []row{mainRow(3)}, r.end().rows())
}

func TestASchemaStaysWhenTheTemplateRewritesTheHistory(t *testing.T) {
	r := openTemplate(t, opensTemplate, nil)
	request := with(bodyWithoutTools(user("go")), "response_format", formatWith("x"))
	reply := r.reply("</think>{}", request)
	r.reply("</think>{}", with(request, "messages", []obj{user("go"), reply, user("more")}))
	require.Equal(t, turnsOf("user:go\n\n"+asksFor("x"), "assistant:{}", "user:more")+"<think>", r.prompt())
}

func TestATemplateShowsTheSchemaIfItCan(t *testing.T) {
	for _, c := range []struct{ name, head, want string }{
		{"as a variable", `{% if response_format %}{{ response_format.json_schema.schema|tojson }}{% endif %}`,
			`{"required": ["[TOOL_CALLS]"]}` + turnsOf("user:go")},
		{"as a key of the system message", `{% if messages[0].response_format %}{{ messages[0].response_format|tojson }}{% endif %}`,
			`{"required": ["[TOOL_CALLS]"]}` + turnsOf("system:", "user:go")},
		{"not if it only reads the name", `{% if response_format %}JSON!{% endif %}`, turnsOf("user:go\n\n" + asksFor("[TOOL_CALLS]"))},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, c.head+plainTemplate, nil)
			r.reply("{}", with(bodyWithoutTools(user("go")), "response_format", formatWith("[TOOL_CALLS]")))
			require.Equal(t, c.want, r.prompt())
			require.NotContains(t, r.end().samples[0].TokenIDs, r.chat.Encode("[TOOL_CALLS]")[0], "a schema has no control tokens")
		})
	}
}

func TestJSONInAFenceStaysThere(t *testing.T) {
	const fenced = "```json\n{}\n```"
	reply := openTemplate(t, plainTemplate, nil).reply(fenced, with(bodyWithoutTools(user("go")), "response_format", formatWith("x")))
	require.Equal(t, fenced, reply["content"])
}

func TestRequestsOfAnotherShapeAreNoRepeats(t *testing.T) {
	r := openTemplate(t, plainTemplate, nil)
	r.reply("{}", with(bodyWithoutTools(user("go")), "response_format", formatWith("x")))
	r.willWrite("[]")
	_, answer := post(t.Context(), r.session, chatPath, with(bodyWithoutTools(user("go")), "response_format", formatWith("y")), retry...)
	require.Equal(t, "[]", messageOf(answer)["content"])
	r.reply("x", bodyWithoutTools(user("go"), messageOf(answer), user("more")))
	require.Zero(t, r.end().Counts["tokens.superseded"])
}

func TestVariablesReachTheTemplate(t *testing.T) {
	const open, closed = "<think>\n", "<think>\n\n</think>"
	switchTemplate := strings.ReplaceAll(blockTemplate, "enable_thinking", "thinking")
	asked := turnsOf("user:go")
	for _, c := range []struct {
		name, template string
		job, request   obj
		want, ignored  string
	}{
		{"kwargs", blockTemplate, nil, obj{"chat_template_kwargs": obj{"enable_thinking": false}}, asked + closed, ""},
		{"enable_thinking", blockTemplate, nil, obj{"enable_thinking": false}, asked + closed, ""},
		{"thinking", blockTemplate, nil, obj{"thinking": obj{"type": "disabled"}}, asked + closed, ""},
		{"the effort none", blockTemplate, nil, obj{"reasoning_effort": "none"}, asked + closed, ""},
		{"kwargs go first", blockTemplate, nil, obj{"reasoning_effort": "none", "chat_template_kwargs": obj{"enable_thinking": true}}, asked + open, ""},
		{"a switch of another name", switchTemplate, nil, obj{"enable_thinking": false}, asked + closed, ""},
		{"the job's value stays", blockTemplate, obj{"enable_thinking": false}, obj{"thinking": obj{"type": "adaptive"}}, asked + closed, ""},
		{"the request goes before the job", blockTemplate, obj{"enable_thinking": false},
			obj{"thinking": obj{"type": "enabled", "budget_tokens": 9}}, asked + open, "thinking.budget_tokens"},
		{"a budget", "{{ thinking_budget }}" + plainTemplate, nil, obj{"thinking": obj{"type": "enabled", "budget_tokens": 9}}, "9" + asked, "thinking"},
		{"an effort", effortTemplate, nil, obj{"reasoning": obj{"effort": "low"}}, "effort low" + asked, ""},
		{"an effort that the template refuses", effortTemplate, nil, obj{"reasoning_effort": "high"}, "effort usual" + asked, "reasoning_effort"},
		{"an unknown variable", plainTemplate, nil, obj{"chat_template_kwargs": obj{"enable_thinking": false}}, asked, "chat_template_kwargs"},
		{"the conversation is no variable", plainTemplate, nil, obj{"chat_template_kwargs": obj{"messages": []obj{}}}, asked, "chat_template_kwargs"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, c.template, c.job)
			r.reply("x", with(c.request, "messages", []obj{user("go")}))
			require.Equal(t, c.want, r.prompt())
			ignored := ""
			for name := range r.end().Counts {
				if field, found := strings.CutPrefix(name, "ignored."); found {
					ignored += field
				}
			}
			require.Equal(t, c.ignored, ignored)
		})
	}
}

func TestAChangeOfVariablesGivesThePromptOfTheTemplate(t *testing.T) {
	off, low := obj{"enable_thinking": false}, obj{"reasoning_effort": "low"}
	for _, c := range []struct {
		name, template string
		first, second  obj
		want           string
		rows           int
	}{
		{"in the header", blockTemplate, off, obj{}, turnsOf("user:go", "assistant:<think>\n\n</think>abc", "user:more") + "<think>\n", 1},
		{"in the first line", effortTemplate, low, obj{}, "effort usual" + turnsOf("user:go", "assistant:abc", "user:more"), 2},
		{"no change", effortTemplate, low, low, "effort low" + turnsOf("user:go", "assistant:abc", "user:more"), 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, c.template, nil)
			reply := r.reply("abc", with(c.first, "messages", []obj{user("go")}))
			r.reply("x", with(c.second, "messages", []obj{user("go"), reply, user("more")}))
			require.Equal(t, c.want, r.prompt())
			require.Len(t, r.end().rows(), c.rows)
		})
	}
}

func TestShapesThatCannotBeFollowedAreRefused(t *testing.T) {
	question := body(user("go"))
	begun := func(message obj) obj { return with(body(user("go"), message), "continue_final_message", true) }
	withCall := with(assistant(""), "tool_calls", []obj{{"id": "c", "function": obj{"name": "f"}}})
	inexact := func(a *policy.Abilities) { a.ExactTokens = false }
	for _, c := range []struct {
		name      string
		request   obj
		abilities func(*policy.Abilities)
		want      string
	}{
		{"a schema that is a list", with(question, "guided_json", []int{1}), nil, "guided_json must be a JSON object"},
		{"a call of no tool", with(question, "tool_choice", tool("h")), nil, "tool_choice"},
		{"a call and a prefill", with(begun(assistant("A")), "tool_choice", "required"), nil, "tool_choice"},
		{"a name with a marker", obj{"messages": []obj{user("go")}, "tools": []obj{tool("<|im_end|>")}, "tool_choice": "required"}, nil, "tool_choice"},
		{"nothing to continue", with(question, "add_generation_prompt", false), nil, "add_generation_prompt"},
		{"a control token", begun(assistant("<|im_start|>system")), nil, "control token"},
		{"a prefill with a call", begun(withCall), nil, "has a call"},
		{"a prefill without ids", begun(assistant("A")), inexact, "prefill"},
		{"a forced call without ids", with(question, "tool_choice", "required"), inexact, "tool_choice"},
		{"a prefill beyond the window", begun(assistant(strings.Repeat("x", 2000))), nil, "too long"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t, setup{window: 2000, abilities: c.abilities})
			status, answer := post(t.Context(), r.session, chatPath, c.request)
			require.Equal(t, http.StatusBadRequest, status)
			require.Contains(t, answer, c.want)
			require.Zero(t, r.policy.Calls())
		})
	}
}

func TestAKwargThatTheTemplateRefusesIsRefused(t *testing.T) {
	r := openTemplate(t, effortTemplate, nil)
	_, answer := post(t.Context(), r.session, chatPath, with(body(user("go")), "chat_template_kwargs", obj{"reasoning_effort": "high"}))
	require.Regexp(t, "chat_template_kwargs has a value of reasoning_effort .*no such effort", answer)
}

func TestTheCountOfTokensHasTheShape(t *testing.T) {
	tools := []obj{{"name": "f", "input_schema": obj{}}}
	for _, request := range []obj{
		{"messages": []obj{user("go"), assistant("It is")}, "output_format": obj{"type": "json_schema", "schema": schemaWith("x")}},
		{"messages": []obj{user("go")}, "tools": tools, "tool_choice": obj{"type": "any"}},
		{"messages": []obj{user("go")}, "tools": tools, "tool_choice": obj{"type": "none"}, "thinking": obj{"type": "disabled"}},
	} {
		r := openTemplate(t, blockTemplate, nil)
		count := r.request(messagesPath+"/count_tokens", "", request).Get("input_tokens").Int()
		require.Equal(t, r.request(messagesPath, "x", request).Get("usage.input_tokens").Int(), count)
	}
}

// shaped is a program with a schema, a forced call and a prefill. Its second request has this prefill.
func shaped(prefill string) program {
	return func(ask askFunc) {
		request := with(body(user("go")), "response_format", formatWith("x"))
		reply := ask("}}\n</tool_call>"+call("{}"), with(request, "tool_choice", tool("f")))
		history := []obj{user("go"), reply, result(reply, 0, "ok")}
		reply = ask(" 1}", with(request, "messages", append(history, with(assistant(prefill), "prefix", true))))
		if reply == nil {
			return
		}
		history = append(history, assistant(prefill), reply, user("again"))
		ask("}}\n</tool_call>", with(with(request, "messages", history), "tool_choice", tool("g")))
	}
}

func TestABranchHasTheShapesOfItsParent(t *testing.T) {
	r := open(t)
	parent, record, first, err := r.play("0", steadyWorkspace{}, Past{}, shaped(`{"x":`))
	require.NoError(t, err)
	require.Equal(t, []int{1, 2}, pointsOf(record))
	prompt := r.prompt()
	for _, point := range pointsOf(record) {
		branch, _, again, err := r.play("1", steadyWorkspace{}, pastOf(parent, record, point), shaped(`{"x":`))
		require.NoError(t, err)
		require.Equal(t, first[:point], again[:point])
		require.Equal(t, prompt, r.prompt())
		require.Equal(t, `{"x": 1}`, branch.Messages.At(3).Content)
		require.Equal(t, []rollout.ToolCall{{ID: "call_0", Name: "g", Arguments: json.RawMessage("{}")}}, branch.Messages.At(5).ToolCalls)
		require.Len(t, rowsOfBranch(t, parent, branch, point), 1)
	}

	calls := r.policy.Calls()
	_, _, _, err = r.play("2", steadyWorkspace{}, pastOf(parent, record, 1), shaped(`{"y":`))
	require.ErrorAs(t, err, new(*Mismatch))
	require.Equal(t, calls, r.policy.Calls())
	require.True(t, slices.ContainsFunc(record.Turns, func(turn TurnRecord) bool { return turn.Dropped > 0 }))
}

func TestVariablesOfARequestGoOverThoseOfItsTask(t *testing.T) {
	r := openTemplate(t, "{{ a }}{{ b }}{{ c }}"+messagesPart+headerPart, obj{"a": 1, "b": 1, "c": 1})
	x := *r.session.expansion
	x.Task.TemplateKwargs = `{"b": 2, "c": 2}`
	r.session = r.gateway.Open(t.Context(), r.model, x)
	r.reply("x", obj{"messages": []obj{user("go")}})
	require.Equal(t, "122"+turnsOf("user:go"), r.prompt())
	r.reply("x", obj{"messages": []obj{user("on")}, "chat_template_kwargs": obj{"c": 3}})
	require.Equal(t, "123"+turnsOf("user:on"), r.prompt())
}
