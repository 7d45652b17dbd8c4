package render_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"focus/internal/testkit/slowtest"
	"focus/policy/render"
	"focus/rollout"
)

// talk draws a conversation and the position of its last reply.
func talk(t *rapid.T) render.Gap {
	all := []rollout.Message{rollout.User("first question")}
	if rapid.Bool().Draw(t, "system") {
		all = append([]rollout.Message{rollout.System("be brief")}, all...)
	}
	last := 0
	for i := range rapid.IntRange(1, 14).Draw(t, "turns") {
		m := rollout.Message{Role: rollout.RoleAssistant, Content: rapid.SampledFrom([]string{"", "some words"}).Draw(t, "words")}
		if rapid.Bool().Draw(t, "thinks") {
			m.Reasoning = "hm"
		}
		calls := rapid.IntRange(0, 2).Draw(t, "calls")
		for range calls {
			m.ToolCalls = append(m.ToolCalls, call(`{"x":1}`))
		}
		if calls == 0 && m.Content == "" {
			m.Content = "an answer"
		}
		last = len(all)
		all = append(all, m)
		for k := range calls {
			all = append(all, rollout.ToolResult(m.ToolCalls[k], strings.Repeat("seen ", i%3+1)))
		}
		if calls == 0 || rapid.IntRange(0, 5).Draw(t, "more") == 0 {
			all = append(all, rollout.User("another question"))
		}
	}
	return render.Gap{Last: 17, Messages: all, Covered: last + 1}
}

// For every template, a bridge that renders a short conversation is the same as one that
// renders the whole conversation.
func TestShortBridgesAreWholeBridges(t *testing.T) {
	slowtest.Mark(t)
	tok := golden(t, "qwen3")
	local, talks := 0, rapid.Custom(talk)
	for file, text := range goldenTemplates(t) {
		short := newTemplate(t, tok, render.Safe, text, "<|im_end|>")
		if !short.Local() {
			continue
		}
		local++
		whole := short.Whole()
		for seed := range 8 {
			gap := talks.Example(seed)
			want, errWhole := whole.Bridge(gap)
			got, errShort := short.Bridge(gap)
			require.Equal(t, errWhole == nil, errShort == nil, "%s, seed %d: %v, %v", file, seed, errWhole, errShort)
			require.Equal(t, want, got, "%s, seed %d", file, seed)
		}
	}
	require.Greater(t, local, 150)
}

// A bridge renders only a few messages, however long the conversation is. Templates that
// number the tool results are an exception.
func TestBridgesRenderAFewMessages(t *testing.T) {
	slowtest.Mark(t)
	tok := golden(t, "qwen3")
	var grow []string
	for file, text := range goldenTemplates(t) {
		r := newTemplate(t, tok, render.Safe, text, "<|im_end|>")
		if r.Rendered(toolTalk(8, 10)) != r.Rendered(toolTalk(slowtest.Size(t, 32, 128), 10)) {
			grow = append(grow, file)
		}
	}
	require.ElementsMatch(t, []string{
		"axolotl__command_a_rag.jinja", "axolotl__command_a_tool_use.jinja", "hfjs__CohereLabs_c4ai-command-a-03-2025.jinja",
		"hfjs__CohereLabs_command-a-reasoning-08-2025.jinja", "llamacpp__Cohere2MoE.jinja", "llamacpp__CohereForAI-c4ai-command-r7b-12-2024-tool_use.jinja",
	}, grow)
}

// toolTalk returns a long conversation with tool calls, before the prompt of its last
// turn.
func toolTalk(turns, words int) render.Gap {
	all := []rollout.Message{rollout.System("s"), rollout.User("u")}
	for range turns {
		all = append(all, rollout.Message{Role: rollout.RoleAssistant, Content: strings.Repeat("so ", words), ToolCalls: []rollout.ToolCall{call(`{"x":1}`)}},
			rollout.ToolResult(call(`{}`), strings.Repeat("seen ", words)))
	}
	return render.Gap{Messages: all, Covered: len(all) - 1, Tools: []rollout.ToolSchema{calculator}}
}

// BenchmarkBridge measures a bridge at turn 2 and at turn 128 of a conversation with
// 70,000 tokens.
func BenchmarkBridge(b *testing.B) {
	tok := golden(b, "qwen3")
	for _, file := range []string{"trl__qwen3_instruct_2507.jinja", "llamacpp__Qwen-Qwen3-0.6B.jinja", "llamacpp__Qwen3.5-4B.jinja"} {
		r := newTemplate(b, tok, render.Safe, goldenTemplate(b, file), "<|im_end|>")
		for name, turns := range map[string]int{"turn2": 2, "turn128": 128} {
			gap := toolTalk(turns, 270)
			gap.Last = r.StopIDs()[0]
			b.Run(strings.TrimSuffix(file, ".jinja")+"/"+name, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if _, err := r.Bridge(gap); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// BenchmarkWithoutEmptyThoughts renders 100 turns, from each of which the template has dropped the empty thought.
func BenchmarkWithoutEmptyThoughts(b *testing.B) {
	tok := golden(b, "qwen3")
	r := newTemplate(b, tok, render.Safe, "{%- set enable_thinking = false %}"+goldenTemplate(b, "llamacpp__Qwen-Qwen3-0.6B.jinja"), "<|im_end|>")
	all := []rollout.Message{rollout.User("Go.")}
	for i := range 100 {
		reply := rollout.Assistant(strings.Repeat("I go on. ", 30) + fmt.Sprint(i))
		reply.Sampled = tok.Encode(nil, reply.Content+"<|im_end|>")
		all = append(all, reply, rollout.User(strings.Repeat("The room is empty. ", 100)))
	}
	for b.Loop() {
		if _, err := r.Prompt(all, nil); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkRewritten measures how long it takes to render a rewritten history. It has 128
// sampled turns and a new user message, which makes the template drop earlier reasoning.
func BenchmarkRewritten(b *testing.B) {
	tok := golden(b, "qwen3")
	r := newTemplate(b, tok, render.Safe, goldenTemplate(b, "llamacpp__Qwen-Qwen3-0.6B.jinja"), "<|im_end|>")
	gap := toolTalk(128, 270)
	for i, m := range gap.Messages {
		if m.Role == rollout.RoleAssistant {
			gap.Messages[i].Reasoning = "hm"
			gap.Messages[i].Sampled = tok.Encode(nil, "<think>\nhm\n</think>\n\n"+m.Content+"\n<tool_call>\n{\"name\": \"calculator\", \"arguments\": {\"x\": 1}}\n</tool_call><|im_end|>")
		}
	}
	all := append(gap.Messages, rollout.User("more"))
	for b.Loop() {
		if _, err := r.Prompt(all, gap.Tools); err != nil {
			b.Fatal(err)
		}
	}
}
