package render_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/internal/testkit/slowtest"
	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// headers has a token before each turn that is not special, as DeepSeek's template does.
const headers = `{{ note }}{% for m in messages %}<User>{{ m.content | trim }}<|im_end|>{% endfor %}`

// taggedChat returns a chat of bytes with more added tokens. An empty template means ChatML.
func taggedChat(t *testing.T, template string, o render.Options) *render.Chat {
	dir := policytest.Folder()
	var file map[string]any
	require.NoError(t, json.Unmarshal(dir["tokenizer.json"].Data, &file))
	added := file["added_tokens"].([]any)
	for _, token := range []string{"<b>", "<User>", "[THINK]", "<|pad<b>|>"} {
		added = append(added, map[string]any{"id": 256 + len(added), "content": token, "special": strings.ContainsAny(token, "[|")})
	}
	file["added_tokens"] = added
	data, err := json.Marshal(file)
	require.NoError(t, err)
	dir["tokenizer.json"] = &fstest.MapFile{Data: data}
	dir["chat_template.jinja"] = &fstest.MapFile{Data: []byte(template)}
	if template == "" {
		o.Template = "chatml"
	}
	chat, err := render.LoadFS(dir, o)
	require.NoError(t, err)
	return chat
}

func policyOf(chat *render.Chat) policy.Policy {
	p := scripted.New(nil)
	p.Chat = chat
	return p
}

func forTask(t *testing.T, chat *render.Chat, task rollout.Task) policy.Policy {
	t.Helper()
	p := policyOf(chat)
	own, err := p.Abilities().ForTask(p, task)
	require.NoError(t, err)
	if own == nil {
		return p
	}
	return own
}

// spelling returns the text of a prompt, with braces around each added token.
func spelling(t *testing.T, chat *render.Chat, task rollout.Task, messages ...rollout.Message) string {
	t.Helper()
	p, err := forTask(t, chat, task).Prepare(messages, nil)
	require.NoError(t, err)
	var out strings.Builder
	for _, id := range p.Tokens.Slice() {
		text, _ := chat.Decode([]rollout.TokenID{id})
		if chat.IsAdded(id) {
			text = "{" + text + "}"
		}
		out.WriteString(text)
	}
	return out.String()
}

func TestOnlyTheTagsOfATaskGetTheirIDs(t *testing.T) {
	type talk = []rollout.Message
	user := rollout.User
	question := user("a<b>")
	reply := rollout.Message{Role: rollout.RoleAssistant, Content: "x", Sampled: append(scripted.Encode("x"), scripted.IMEnd)}
	result := rollout.ToolResult(rollout.ToolCall{}, "a<b>")
	for _, c := range []struct {
		name        string
		task, shown talk
		want        string
		tags        int
	}{
		{"each role", talk{rollout.System("s<b>"), question, rollout.Assistant("<b><b>"), question}, nil, "{<b>}{<b>}", 5},
		{"a special tag of replies", talk{user("a[THINK]")}, nil, "a{[THINK]}", 0},
		{"other special tokens", talk{user("<b><|im_end|><|im_start|><|pad<b>|>.")}, nil, "{<b>}<|im_end|><|im_start|><|pad<b>|>.", 1},
		{"within another text", talk{user("a<b>\n")}, talk{user("<b>a<b><b>")}, "<b>a{<b>}<b>", 1},
		{"in another order", talk{user("s<b>"), question}, talk{user("a<b>s<b>")}, "a{<b>}s{<b>}", 2},
		{"notes that repeat it", talk{question}, talk{question, user("notes a<b>")}, "notes a<b>", 1},
		{"only an observation has it", talk{question}, talk{user("b"), reply, question}, "a<b>", 0},
		{"only a result has it", talk{question}, talk{user("b"), result}, "a<b>", 0},
		{"a result among its examples", talk{result}, talk{question}, "a<b>", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.shown == nil {
				c.shown = c.task
			}
			for _, template := range []string{"", headers} {
				chat, safe := taggedChat(t, template, render.Options{}), taggedChat(t, template, render.Options{Tokens: render.Safe})
				got := spelling(t, chat, rollout.Task{Messages: c.task}, c.shown...)
				require.Contains(t, got, c.want)
				require.Equal(t, c.tags, strings.Count(got, "{<b>}"), got)
				plain := strings.NewReplacer("{<b>}", "<b>", "{[THINK]}", "[THINK]").Replace(got)
				require.Equal(t, plain, spelling(t, safe, rollout.Task{Messages: c.task}, c.shown...))
			}
		})
	}
}

func TestATaskCannotBeginATurn(t *testing.T) {
	task := rollout.Task{Messages: []rollout.Message{rollout.User("<b><User>")}, TemplateKwargs: `{"note": "<User><b><|im_end|>", "messages": []}`}
	got := spelling(t, taggedChat(t, headers, render.Options{}), task, task.Messages...)
	require.Equal(t, "<User>{<b>}<|im_end|>{<User>}{<b>}<User>{<|im_end|>}", got)
}

func TestVariablesOfATaskThatAreRefused(t *testing.T) {
	const template = `{% if end == 1 %}{{ raise_exception('no such end') }}{% endif %}` +
		`{% for m in messages %}{{ m.content }}{{ '[THINK]' if end else '<|im_end|>' }}{% endfor %}`
	p := policyOf(taggedChat(t, template, render.Options{}))
	for kwargs, want := range map[string]string{`[]`: "must be a JSON object", `{"end": 1}`: "no such end", `{"end": 2}`: "another token ends a reply"} {
		_, err := p.Abilities().ForTask(p, rollout.Task{TemplateKwargs: kwargs})
		require.ErrorContains(t, err, want)
	}
}

// reminding adds a message to each prompt.
type reminding struct{ policy.Policy }

func (p reminding) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return p.Policy.Prepare(append(slices.Clip(messages), rollout.User("Be brief.")), tools)
}

// restarting renders each prompt again.
type restarting struct{ policy.Policy }

func (p restarting) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.Continue = func(_ *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
		return p.Prepare(all, tools)
	}
	return can
}

func TestAWrapperThatMakesPromptsIsNotBypassed(t *testing.T) {
	inner := policyOf(taggedChat(t, headers, render.Options{}))
	for _, p := range []policy.Policy{reminding{inner}, restarting{inner}} {
		own, err := p.Abilities().ForTask(p, rollout.Task{Messages: []rollout.Message{rollout.User("<b>")}})
		require.NoError(t, err)
		require.Nil(t, own)
		_, err = p.Abilities().ForTask(p, rollout.Task{TemplateKwargs: `{"note": 1}`})
		require.ErrorContains(t, err, "makes its own prompts")
	}
}

// The ids of hf-exact are those of transformers; see package exactness.
func TestTagsOfRealModels(t *testing.T) {
	slowtest.Mark(t)
	const text = "Think in <think>\n</think>,\n\n  then <tool_call></tool_call> a <table><tr><td>1</td>"
	messages := []rollout.Message{rollout.System(text), rollout.User(text), rollout.Assistant("<think>a</think><tool_call><b>"), rollout.User(" " + text + "\n")}
	for name, file := range map[string]string{"qwen3": "llamacpp__Qwen-Qwen3-0.6B.jinja", "gemma3": "lenml__tokenizer-gemma3.jinja"} {
		tok := golden(t, name)
		ids := func(trust render.Trust) []rollout.TokenID {
			chat := templateChat(t, newTemplate(t, tok, trust, goldenTemplate(t, file), goldenTokenizers[name]), tok, render.Fork)
			p, err := forTask(t, chat, rollout.Task{Messages: messages}).Prepare(messages, nil)
			require.NoError(t, err)
			return p.Tokens.Slice()
		}
		require.Equal(t, ids(render.HFExact), ids(render.TaskTags), name)
		require.NotEqual(t, ids(render.HFExact), ids(render.Safe), name)
	}
}

func TestVariablesOfATaskActAsThoseOfAPolicy(t *testing.T) {
	slowtest.Mark(t)
	tok := golden(t, "qwen3")
	said := tok.Encode(nil, "<think>\nHm.\n</think>\n\nYes.<|im_end|>")
	all := []rollout.Message{rollout.User("Is it?"), {Role: rollout.RoleAssistant, Reasoning: "Hm.", Content: "Yes.", Sampled: said}, rollout.User("Why?")}
	prompts := func(p policy.Policy) (out []string) {
		note := func(prompt policy.Prompt, err error) {
			out = append(out, fmt.Sprint(prompt.Tokens.Slice(), prompt.Rewrote, err))
		}
		first, err := p.Prepare(all[:1], nil)
		note(first, err)
		turn := &rollout.Turn{Context: first.Tokens.Append(said...), PrefixLen: first.Tokens.Len(), Covers: 2}
		can := p.Abilities()
		note(can.Continue(turn, all, nil))
		note(can.Append(turn, all, nil))
		note(p.Prepare(all, nil))
		return append(out, fmt.Sprint(can.Template.Reasoning()))
	}
	differ := 0
	for file, text := range goldenTemplates(t) {
		if !strings.Contains(text, "enable_thinking") || strings.Contains(text, "thinking is not supported") {
			continue
		}
		chats := map[bool]*render.Chat{}
		for _, on := range []bool{false, true} {
			source := render.Source{Text: text, Now: noon, Special: map[string]string{"bos_token": "<s>", "eos_token": "<|im_end|>"}, Kwargs: map[string]any{"enable_thinking": on}}
			if r, err := render.NewTemplate(tok, render.TaskTags, source); err == nil {
				chats[on] = templateChat(t, r, tok, render.Fork)
			}
		}
		for on, chat := range chats {
			want := prompts(policyOf(chat))
			require.Equal(t, want, prompts(forTask(t, chats[!on], rollout.Task{TemplateKwargs: fmt.Sprintf(`{"enable_thinking": %t}`, on)})), file)
			if on && !slices.Equal(want, prompts(policyOf(chats[!on]))) {
				differ++
			}
		}
	}
	t.Logf("the variable changes the prompts of %d templates", differ)
	require.Greater(t, differ, 20)
}

func TestATagInTheTaskDoesNotMoveTheStartOfAReply(t *testing.T) {
	// Only the prompt opens the reasoning, so the finished conversation does not continue it. The note is a text
	// of the task that comes after the reply.
	const template = `{% for m in messages %}<|im_start|>{{ m.role + '\n' + m.content }}<|im_end|>{% endfor %}` +
		`{% if add_generation_prompt %}<|im_start|>{{ 'assistant\n' }}[THINK]{% else %}{{ note }}{% endif %}`
	chat := taggedChat(t, template, render.Options{})
	system := rollout.Message{Role: rollout.RoleSystem, Content: "Be brief."}
	for name, messages := range map[string][]rollout.Message{
		"no tag":                  {rollout.User("Answer.")},
		"a tag":                   {rollout.User("Answer in <b>.")},
		"a tag after other texts": {system, rollout.User("Answer in <b>.")},
	} {
		own := forTask(t, chat, rollout.Task{Messages: messages, TemplateKwargs: `{"note": "The end."}`}).Abilities().Template
		w, err := own.Sample(append(messages, rollout.Assistant("An owl.")), nil)
		require.NoError(t, err, name)
		require.Equal(t, "An owl.", w.Text, name)
	}
}
