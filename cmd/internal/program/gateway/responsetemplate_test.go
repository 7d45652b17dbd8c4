package gateway

import (
	"net/http"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/agent"
	"focus/policy/policytest"
	"focus/policy/render"
)

// openDeclared returns a rig for a model that writes each part of a reply as a block, as Inkling and Muse do.
func openDeclared(t *testing.T) *templateRig {
	const template = toolsPart + `{% for m in messages %}<|im_start|>{{ m.role }}:{% if m.role != 'assistant' %}{{ m.content }}{% else %}` +
		`{% if m.reasoning_content %}[mind]{{ m.reasoning_content }}[end]{% endif %}{% if m.content %}{{ '[tell]' if other_form else '[say]' }}{{ m.content }}[end]{% endif %}` +
		`{% for c in m.tool_calls or [] %}[use {{ c.function.name }}]{{ c.function.arguments|tojson }}[end]{% endfor %}{% endif %}<|im_end|>{% endfor %}` + headerPart +
		`{% if add_generation_prompt and opens_answer %}[say]{% elif add_generation_prompt and opens_reasoning %}[mind]{% endif %}`
	dir := policytest.Folder()
	dir["chat_template.jinja"] = &fstest.MapFile{Data: []byte(template)}
	dir["tokenizer_config.json"] = &fstest.MapFile{Data: []byte(`{"response_template": {"start_anchor": "<|im_start|>assistant:", "fields": {
		"reasoning_content": {"open": "[mind]", "close": "[end]"},
		"content": {"open": "[say]", "close": "[end]"},
		"tool_calls": {"open_pattern": "\\[use (?P<name>\\w+)\\]", "close": "[end]", "repeats": true, "content": "json",
			"transform": {"function": {"name": "{name}", "arguments": "{content}"}}}}}}`)}
	r := openTemplate(t, plainTemplate, nil)
	var err error
	r.chat, err = render.LoadFS(dir, render.Options{})
	require.NoError(t, err)
	r.policy.Chat = r.chat
	r.model, err = NewModel(agent.Config{Policy: r.policy, MaxSteps: 100}, Rules{})
	require.NoError(t, err)
	r.session = r.newSession("declared")
	return r
}

func TestAResponseTemplateServesAProgram(t *testing.T) {
	const first, second = `[mind]Hm.[end][say]Look.[end][use g]{"n": 1}[end]`, "[say]Done.[end]"
	r := openDeclared(t)
	reply := r.reply(first, body(user("go")))
	require.Equal(t, []any{"Hm.", "Look."}, []any{reply["reasoning_content"], reply["content"]})
	require.Equal(t, obj{"name": "g", "arguments": `{"n": 1}`}, callOf(reply, 0)["function"])

	r.willWrite(second)
	status, stream := post(r.Context(), r.session, chatPath, with(body(user("go"), reply, result(reply, 0, "ok")), "stream", true))
	require.Equal(t, http.StatusOK, status, stream)
	require.Contains(t, stream, `"content":"Done."`)
	require.Equal(t, turnsOf("tools f g", "user:go", "assistant:"+first, "tool:ok"), r.prompt())
	require.Equal(t, []string{first + "<|im_end|>" + second + "<|im_end|>"}, r.trainedText(r.end()))
}

func TestAResponseTemplateServesOpeningsAndStops(t *testing.T) {
	r := openDeclared(t)
	reply := r.reply(`"n": 1}[end]`, with(body(user("go")), "tool_choice", tool("g")))
	require.Equal(t, turnsOf("tools f g", "user:go")+"[use g]{", r.prompt())
	require.Equal(t, obj{"name": "g", "arguments": `{"n": 1}`}, callOf(reply, 0)["function"])

	reply = r.reply(" one.[end]", continued(user("go on"), assistant("It is")))
	require.Equal(t, turnsOf("user:go on")+"[say]It is", r.prompt())
	require.Equal(t, " one.", reply["content"])

	reply = r.reply("[mind]No; yes.[end][say]One; two[end]", with(bodyWithoutTools(user("stop")), "stop", ";"))
	require.Equal(t, "One", reply["content"])
}

func TestTheVariablesOfARequestAreFollowedIfItsAnswerStaysReadable(t *testing.T) {
	r := openDeclared(t)
	switched := func(name string) obj { return with(body(user("go")), "chat_template_kwargs", obj{name: true}) }

	r.willWrite("[tell]7[end]")
	status, answer := post(r.Context(), r.session, chatPath, switched("other_form"))
	require.Equal(t, http.StatusBadRequest, status, answer)
	require.Contains(t, answer, "policy.chat_template_kwargs")

	require.Equal(t, "7", r.reply("Hm.[end][say]7[end]", switched("opens_reasoning"))["content"])
	require.Equal(t, "8", r.reply("8[end]", switched("opens_answer"))["content"])
}
