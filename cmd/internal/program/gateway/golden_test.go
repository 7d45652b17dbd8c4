package gateway

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/tidwall/gjson"

	"focus/internal/testkit/goldens"
	"focus/internal/testkit/slowtest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// goldenChats has real chat templates, some conversations, and what Jinja renders for each.
type goldenChats struct {
	conversations gjson.Result
	renders       map[string]map[string]struct{ OK string }
}

func readGoldenChats(t *testing.T) goldenChats {
	slowtest.Mark(t)
	data, err := os.ReadFile(goldens.Path(t, "chat", "convs.json"))
	require.NoError(t, err)
	g := goldenChats{conversations: gjson.ParseBytes(data)}
	packed, err := os.ReadFile(goldens.Path(t, "chat", "renders.json.gz"))
	require.NoError(t, err)
	z, err := gzip.NewReader(bytes.NewReader(packed))
	require.NoError(t, err)
	require.NoError(t, json.NewDecoder(z).Decode(&g.renders))
	return g
}

// field returns the messages or the tools of a conversation, with their keys in order.
func (g goldenChats) field(conversation, name string) (list []any) {
	for _, element := range g.conversations.Get(`#(id=="` + conversation + `").` + name).Array() {
		list = append(list, json.RawMessage(element.Raw))
	}
	return list
}

// marker matches what is probably an added token in a rendered text.
var marker = regexp.MustCompile(`<[^<>\s{}'"=]*[|｜][^<>\s{}'"=]*>|</?[a-z:]*(think|tool_call|_of_turn|bos|eos|pad)>|</?s>|\[/?[A-Z_]{4,}\]`)

// open returns a rig for a template, or nil if focus cannot use it with such a tokenizer.
func (g goldenChats) open(t *testing.T, name string) *templateRig {
	text, err := os.ReadFile(goldens.Path(t, "chat", "templates", name))
	require.NoError(t, err)
	all := "</s>" + string(text) + g.renders[name]["tool_call"].OK + g.renders[name]["reasoning"].OK
	markers := slices.Compact(slices.Sorted(slices.Values(marker.FindAllString(all, -1))))
	r, _ := tryTemplate(t, newVocabulary(t, markers), render.Source{Text: string(text)}, nil, 1<<16)
	return r
}

// willFollow lets the policy go on with a text of Jinja from the first place where that has the end of the prompt.
func (r *templateRig) willFollow(golden, question string) {
	r.willRun(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		_, golden, _ := strings.Cut(golden, question)
		_, end, _ := strings.Cut(r.prompt(), question)
		beforeArguments, _, _ := strings.Cut(golden, "location")
		for !strings.Contains(beforeArguments, end) {
			end = end[1:]
		}
		_, rest, _ := strings.Cut(golden, end)
		return append(r.chat.Encode(rest), r.chat.StopIDs()[0]), nil
	})
}

// forEach runs a test for the templates with these names.
func (g goldenChats) forEach(t *testing.T, names []string, test func(r *templateRig, name string)) {
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			r := g.open(t, name+".jinja")
			require.NotNil(t, r)
			test(r, name+".jinja")
		})
	}
}

// TestForcedCallsInRealTemplates forces a named call, and then any call where the model makes two. The program must
// get the first call of Jinja's text, and its next request must continue the row.
func TestForcedCallsInRealTemplates(t *testing.T) {
	g := readGoldenChats(t)
	// These tokenizers or renders do not let the mock write a valid call: their markers are not found, or the text
	// of Jinja has no call, other ids of calls or unescaped quotes.
	unfit := regexp.MustCompile(`SmolLM3|Hermes-2-Pro-Llama-3-8B__JSON|GigaChat3-10B|lfm2_2_5|template_mistral\.|Kimi-K2\.5`)
	// These write an earlier reply in another way than the last one, so each turn has its own row also without tool_choice.
	rewrites := regexp.MustCompile(`(?i)Kimi-K3|gemma-?4|Apriel|QwQ|DeepSeek-V3\.[12]|deepseek_tool_call`)
	parsers := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(g.renders)) {
		r := g.open(t, name)
		if r == nil || r.model.toolAgent == nil || unfit.MatchString(name) {
			continue
		}
		if _, err := r.chat.Prepare([]rollout.Message{rollout.User("?")}, []rollout.ToolSchema{{Name: "f"}}); err != nil {
			continue
		}
		choices := obj{"tool_null_content": obj{"type": "function", "function": obj{"name": "get_weather"}}, "tool_parallel": "required"}
		for conversation, choice := range choices {
			golden := g.renders[name][conversation].OK
			if golden == "" {
				continue
			}
			r.session = r.newSession("task")
			question := g.field(conversation, "messages")[0]
			request := obj{"messages": []any{question}, "tools": g.field(conversation, "tools"), "tool_choice": choice, "parallel_tool_calls": false}
			r.willFollow(golden, gjson.GetBytes(question.(json.RawMessage), "content").Str)
			status, answer := post(t.Context(), r.session, chatPath, request)
			require.Equal(t, http.StatusOK, status, "%s: %s", name, answer)
			calls := gjson.Get(answer, "choices.0.message.tool_calls.#.function").Array()
			require.Len(t, calls, 1, "%s: %s", name, answer)
			require.Equal(t, "get_weather", calls[0].Get("name").Str, name)
			require.JSONEq(t, `{"location": "Zürich", "unit": "celsius", "days": 3}`, calls[0].Get("arguments").Str, name)
			first := r.session.scheduler.forest.turns[0].Turn
			trained, _ := r.chat.Decode(first.Sampled())
			require.Equal(t, choice == "required", strings.Contains(trained, "get_weather"), "%s: %s", name, trained)
			require.NotContains(t, trained, "run_python", name)

			reply := messageOf(answer)
			status, answer = post(t.Context(), r.session, chatPath, with(request, "messages", []any{question, reply, result(reply, 0, "ok")}))
			require.Equal(t, http.StatusOK, status, "%s: %s", name, answer)
			require.True(t, rewrites.MatchString(name) || r.session.scheduler.forest.turns[1].Turn.Extends(first), name)
			parsers[r.model.Parser()] = true
		}
	}
	t.Logf("%d parsers: %v", len(parsers), slices.Sorted(maps.Keys(parsers)))
	require.GreaterOrEqual(t, len(parsers), 20)
}

// TestPrefillsInRealTemplates compares the prompt with the text of Jinja up to the end of the last message. That is
// what continue_final_message of transformers gives.
func TestPrefillsInRealTemplates(t *testing.T) {
	g := readGoldenChats(t)
	names := []string{
		"trl__qwen3_instruct_2507", "hfjs__Qwen_Qwen3.5-4B", "xinf__GLM-4.7-Flash", "xinf__MiniMax-M3", "trl__gptoss_training", "lenml__tokenizer-llama3_1", "axolotl__gemma3",
	}
	g.forEach(t, names, func(r *templateRig, name string) {
		reply := r.reply(" it is", obj{"messages": g.field("sys_user_nogen", "messages"), "continue_final_message": true})
		golden := g.renders[name]["sys_user_nogen"].OK
		require.Equal(r, golden[:strings.LastIndex(golden, "4")+1], r.prompt())
		require.Equal(r, assistant(" it is"), reply)
		require.Equal(r, "4 it is", r.end().answer())
	})
}

func TestEnableThinkingInRealTemplates(t *testing.T) {
	g := readGoldenChats(t)
	names := []string{"llamacpp__Qwen-Qwen3-0.6B", "hfjs__Qwen_Qwen3.5-4B", "hfjs__HuggingFaceTB_SmolLM3-3B", "xinf__GLM-4.7-Flash", "axolotl__gemma4", "lenml__tokenizer-llama3_1"}
	g.forEach(t, names, func(r *templateRig, name string) {
		r.reply("x", obj{"messages": g.field("no_think", "messages"), "chat_template_kwargs": obj{"enable_thinking": false}})
		require.Equal(r, g.renders[name]["no_think"].OK, r.prompt())
		r.request(messagesPath, "x", obj{"messages": g.field("think_on", "messages"), "thinking": obj{"type": "enabled", "budget_tokens": 1024}})
		require.Equal(r, g.renders[name]["think_on"].OK, r.prompt())
	})
}

// TestTemplatesThatKnowSchemas has all real templates that show a schema themselves.
func TestTemplatesThatKnowSchemas(t *testing.T) {
	g := readGoldenChats(t)
	names := []string{"ardan180__DeepSeek-V4-Flash", "ardan180__Kimi-K3", "llamacpp__Cohere2MoE", "hfjs__CohereLabs_command-a-reasoning-08-2025"}
	g.forEach(t, names, func(r *templateRig, _ string) {
		for _, messages := range [][]obj{{user("go")}, {system("Be brief."), user("go")}} {
			r.reply("{}", with(bodyWithoutTools(messages...), "response_format", formatWith("total")))
			require.Equal(r, 1, strings.Count(r.prompt(), "total"), r.prompt())
			require.NotContains(r, r.prompt(), askForSchema)
			require.Contains(r, r.prompt(), messages[0]["content"])
		}
	})
}
