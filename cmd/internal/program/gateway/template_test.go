package gateway

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/agent"
	"focus/parser"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/policy/tokenizer"
	"focus/rollout"
)

// Templates for these tests. Each has one trait of real ones.
const (
	toolsPart = `{% if tools %}<|im_start|>tools {{ tools|map(attribute='function.name')|join(' ') }}<|im_end|>{% endif %}`
	callsPart = `{% for c in m.tool_calls or [] %}<tool_call>{"name": "{{ c.function.name }}", "arguments": {{ c.function.arguments|tojson }}}</tool_call>{% endfor %}`
	// messagesPart writes reasoning only if there is any.
	messagesPart = `{% for m in messages %}<|im_start|>{{ m.role }}:{% if m.reasoning_content %}<think>{{ m.reasoning_content }}</think>{% endif %}` +
		`{{ m.content }}` + callsPart + `<|im_end|>{% endfor %}`
	headerPart = `{% if add_generation_prompt %}<|im_start|>assistant:{% endif %}`

	plainTemplate = toolsPart + messagesPart + headerPart
	// opensTemplate opens the reasoning only in the prompt, as that of DeepSeek-R1 does.
	opensTemplate = toolsPart + messagesPart + `{% if add_generation_prompt %}<|im_start|>assistant:<think>{% endif %}`
	// blockTemplate has a block of reasoning in each reply, and a switch that closes it in the prompt, as that of Qwen3.5 does.
	blockTemplate = toolsPart + `{% for m in messages %}<|im_start|>{{ m.role }}:{% if m.role == 'assistant' %}` +
		`{{ '<think>\n' + (m.reasoning_content or '') + '\n</think>' }}{% endif %}{{ m.content }}` + callsPart + `<|im_end|>{% endfor %}` +
		`{% if add_generation_prompt %}<|im_start|>assistant:{{ '<think>\n' }}{% if enable_thinking is false %}{{ '\n</think>' }}{% endif %}{% endif %}`
	// lastBlockTemplate gives only the last reply an empty block, as that of Qwen3 does.
	lastBlockTemplate = toolsPart + `{% for m in messages %}<|im_start|>{{ m.role }}:{% if m.role == 'assistant' and (loop.last or m.reasoning_content) %}` +
		`<think>{{ m.reasoning_content }}</think>{% endif %}{{ m.content }}` + callsPart + `<|im_end|>{% endfor %}` + headerPart
	// effortTemplate writes a variable into its first line, and refuses some values, as that of Qwen3.8 does.
	effortTemplate = `{% if reasoning_effort == 'high' %}{{ raise_exception('no such effort') }}{% endif %}effort {{ reasoning_effort or 'usual' }}` + plainTemplate
	// listTemplate has all calls in one list, as that of Mistral does.
	listTemplate = toolsPart + `{% for m in messages %}<|im_start|>{{ m.role }}:{{ m.content }}{% if m.tool_calls %}[TOOL_CALLS]` +
		`{{ m.tool_calls|map(attribute='function')|list|tojson }}{% endif %}<|im_end|>{% endfor %}` + headerPart
	// tagTemplate writes the name of a tool right behind "=", as that of Qwen3-Coder does.
	tagTemplate = toolsPart + `{% for m in messages %}<|im_start|>{{ m.role }}:{{ m.content }}{% for c in m.tool_calls or [] %}` +
		`{{ '<tool_call>\n<function=' + c.function.name + '>\n' }}{% for k, v in c.function.arguments.items() %}` +
		`{{ '<parameter=' + k + '>\n' ~ v ~ '\n</parameter>\n' }}{% endfor %}{{ '</function>\n</tool_call>' }}{% endfor %}<|im_end|>{% endfor %}` + headerPart
)

// turnsOf returns messages as these templates write them, followed by the header of a reply.
func turnsOf(messages ...string) string {
	return "<|im_start|>" + strings.Join(append(messages, "assistant:"), "<|im_end|><|im_start|>")
}

// templateRig is a rig whose policy has a chat template in Jinja, and a tokenizer with merges.
type templateRig struct {
	*rig
	chat       *render.Chat
	vocabulary *tokenizer.Tokenizer
}

// newVocabulary returns a tokenizer of bytes with some added tokens, and with the ids "\n\n", "=f" and "ab".
// The tokens with a bar or in capitals are special.
func newVocabulary(t *testing.T, markers []string) *tokenizer.Tokenizer {
	vocab := obj{"ĊĊ": 256, "=f": 257, "ab": 258}
	unprintable := 0
	for b := range 256 {
		spelling := rune(b)
		if b <= ' ' || b >= 127 && b <= 160 || b == 173 {
			spelling = rune(256 + unprintable)
			unprintable++
		}
		vocab[string(spelling)] = b
	}
	var added []obj
	for i, m := range markers {
		special := strings.ContainsAny(m, "|｜") || m == strings.ToUpper(m) || slices.Contains([]string{"<s>", "</s>"}, m)
		added = append(added, obj{"id": len(vocab) + i, "content": m, "special": special})
	}
	level := obj{"type": "ByteLevel", "add_prefix_space": false, "use_regex": false}
	data, err := json.Marshal(obj{
		"added_tokens": added, "pre_tokenizer": level, "decoder": level,
		"model": obj{"type": "BPE", "vocab": vocab, "merges": []string{"Ċ Ċ", "= f", "a b"}},
	})
	require.NoError(t, err)
	tok, err := tokenizer.Parse(data)
	require.NoError(t, err)
	return tok
}

// tryTemplate returns a rig for a chat template, or why focus cannot use that template.
func tryTemplate(t *testing.T, tok *tokenizer.Tokenizer, source render.Source, p parser.Parser, window int) (*templateRig, error) {
	source.Now = time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	source.Special = map[string]string{"bos_token": "<s>", "eos_token": "</s>", "pad_token": "<pad>"}
	template, err := render.NewTemplate(tok, render.Safe, source)
	if err != nil {
		return nil, err
	}
	r := &templateRig{rig: &rig{T: t, gateway: &Gateway{secret: []byte("secret")}, promptBySeed: map[int64]rollout.Tokens{}}}
	r.vocabulary = tok
	r.chat, err = render.NewChat(template, tok, render.Fork)
	require.NoError(t, err)
	r.policy = scripted.NewWindow(func(ctx context.Context, call scripted.Call) ([]rollout.TokenID, error) {
		r.mu.Lock()
		r.promptBySeed[call.Sampling.Seed] = call.Prompt.Tokens
		r.lastPrompt, _ = r.chat.Decode(call.Prompt.Tokens.Slice())
		script := r.script
		r.mu.Unlock()
		return script(ctx, call)
	}, window)
	r.policy.Chat = r.chat
	r.model, err = NewModel(agent.Config{Policy: r.policy, Parser: p, MaxSteps: 100}, Rules{})
	if err != nil {
		return nil, err
	}
	r.session = r.newSession("task")
	return r, nil
}

// openTemplate returns a rig for one of the templates of these tests. kwargs are the job's own variables.
func openTemplate(t *testing.T, text string, kwargs obj) *templateRig {
	markers := []string{"</s>", "<|im_start|>", "<|im_end|>", "<tool_call>", "</tool_call>", "<think>", "</think>", "[TOOL_CALLS]"}
	var p parser.Parser
	if text == opensTemplate {
		p = parser.Hermes() // none is detected, because no blank ends the header of a reply
	}
	r, err := tryTemplate(t, newVocabulary(t, markers), render.Source{Text: text, Kwargs: kwargs}, p, 2000)
	require.NoError(t, err)
	return r
}

// willWrite lets the policy answer with a text. It never samples the id "ab", so its ids are not the encoding of that text.
func (r *templateRig) willWrite(text string) {
	var ids []rollout.TokenID
	for _, part := range strings.SplitAfter(text, "a") {
		ids = append(ids, r.chat.Encode(part)...)
	}
	if strings.Contains(text, "<") {
		ids = r.chat.Encode(text) // a marker must stay whole
	}
	r.willRun(scripted.Replay(append(ids, r.chat.StopIDs()[0])))
}

// request sends a request to which the policy says a text, and returns the answer.
func (r *templateRig) request(path, text string, request obj) gjson.Result {
	r.Helper()
	r.willWrite(text)
	status, answer := post(r.Context(), r.session, path, request)
	require.Equal(r, http.StatusOK, status, answer)
	return gjson.Parse(answer)
}

// reply is like request for Chat Completions, and returns the message.
func (r *templateRig) reply(text string, request obj) obj {
	r.Helper()
	return messageOf(r.request(chatPath, text, request).Raw)
}

// trainedText returns the text of the trained ids of each row.
func (r *templateRig) trainedText(f finished) []string {
	var texts []string
	for _, sample := range f.samples {
		var ids []rollout.TokenID
		for i, id := range sample.TokenIDs {
			if at := i - len(sample.TokenIDs) + len(sample.LossMask); at >= 0 && sample.LossMask[at] == 1 {
				ids = append(ids, id)
			}
		}
		text, _ := r.chat.Decode(ids)
		texts = append(texts, text)
	}
	return texts
}
