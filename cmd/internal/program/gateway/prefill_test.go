package gateway

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/program/gateway/wire"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// continued returns a request of Chat Completions that ends with a prefill.
func continued(messages ...obj) obj {
	return with(bodyWithoutTools(messages...), "continue_final_message", true)
}

func TestEachAPIContinuesAPrefill(t *testing.T) {
	const chatText = "choices.0.message.content"
	begun := bodyWithoutTools(user("go"), assistant("It is"))
	for _, c := range []struct {
		name, path string
		request    obj
		text       string
	}{
		{"Messages", messagesPath, begun, "content.0.text"},
		{"two messages in Messages", messagesPath, bodyWithoutTools(user("go"), assistant("It"), assistant(" is")), "content.0.text"},
		{"continue_final_message", chatPath, with(begun, "continue_final_message", true), chatText},
		{"add_generation_prompt", chatPath, with(begun, "add_generation_prompt", false), chatText},
		{"prefix", chatPath, bodyWithoutTools(user("go"), with(assistant("It is"), "prefix", true)), chatText},
		{"Responses", responsesPath, obj{"input": []obj{user("go"), with(assistant("It is"), "status", "incomplete")}}, "output.0.content.0.text"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := openTemplate(t, plainTemplate, nil)
			require.Equal(t, " 42", r.request(c.path, " 42", c.request).Get(c.text).Str)
			require.Equal(t, turnsOf("user:go")+"It is", r.prompt())
			f := r.end()
			require.Equal(t, []string{" 42<|im_end|>"}, r.trainedText(f))
			require.Equal(t, "It is 42", f.answer())
		})
	}
}

func TestABareLastReplyIsNoPrefillForOpenAI(t *testing.T) {
	r := openTemplate(t, plainTemplate, nil)
	for path, key := range map[string]string{chatPath: "messages", responsesPath: "input"} {
		r.request(path, "x", obj{key: []obj{user("go"), assistant("It is")}})
		require.Equal(t, turnsOf("user:go", "assistant:It is"), r.prompt())
	}
}

func TestAPrefillAndItsReplyKeepTheRow(t *testing.T) {
	for _, c := range []struct{ name, template, before, header string }{
		{"no reasoning", plainTemplate, "", ""},
		{"reasoning opened in the prompt", opensTemplate, "", "<think>"},
		{"a block in each reply", blockTemplate, "<think>\n\n</think>", "<think>\n"},
		{"a block in the last reply", lastBlockTemplate, "", ""},
	} {
		for form, reply := range map[string][]obj{"joined": {assistant("It is abc")}, "apart": {assistant("It is"), assistant(" abc")}} {
			t.Run(c.name+", "+form, func(t *testing.T) {
				r := openTemplate(t, c.template, nil)
				require.Equal(t, assistant(" abc"), r.reply(" abc", continued(user("go"), assistant("It is"))))
				require.Equal(t, r.chat.Encode(turnsOf("user:go")+c.before+"It is"), r.session.scheduler.forest.turns[0].prompt.Tokens.Slice())
				r.reply("x", bodyWithoutTools(append(append([]obj{user("go")}, reply...), user("more"))...))
				require.Equal(t, turnsOf("user:go", "assistant:"+c.before+"It is abc", "user:more")+c.header, r.prompt())
				require.Equal(t, []string{" abc<|im_end|>x<|im_end|>"}, r.trainedText(r.end()))
			})
		}
	}
}

func TestAPrefillCanBeginTheReasoning(t *testing.T) {
	for _, template := range []string{plainTemplate, opensTemplate, blockTemplate} {
		r := openTemplate(t, template, nil)
		require.Equal(t, assistant(" so</think>42"), r.reply(" so</think>42", continued(user("go"), assistant("<think>Well,"))))
		require.Equal(t, turnsOf("user:go")+"<think>Well,", r.prompt())
		require.Equal(t, "42", r.end().answer())
	}
}

func TestAPrefillContinuesTheIDsOfAnEarlierReply(t *testing.T) {
	t.Run("that was cut", func(t *testing.T) {
		r := openTemplate(t, plainTemplate, nil)
		require.Equal(t, "abc", r.reply("abcdef", with(bodyWithoutTools(user("go")), "max_tokens", 3))["content"])
		require.Equal(t, "def", r.reply("def", continued(user("go"), assistant("abc")))["content"])
		r.reply("x", bodyWithoutTools(user("go"), assistant("abc"), assistant("def"), user("more")))
		require.Equal(t, turnsOf("user:go", "assistant:abcdef", "user:more"), r.prompt())
		f := r.end()
		require.Equal(t, []string{"abcdef<|im_end|>x<|im_end|>"}, r.trainedText(f))
		requireWritable(t, buildRows(t, f.State))
	})
	t.Run("behind its stop string", func(t *testing.T) {
		r := openTemplate(t, opensTemplate, nil)
		require.Equal(t, "find x", r.reply("hm</think>find x; no", with(bodyWithoutTools(user("go")), "stop", ";"))["content"])
		require.Equal(t, assistant(" so 7"), r.reply(" so 7", continued(user("go"), assistant("find x; x is 7,"))))
		require.Equal(t, turnsOf("user:go")+"<think>hm</think>find x; x is 7,", r.prompt())
		f := r.end()
		require.Equal(t, []row{mainRow(2)}, f.rows())
		require.Equal(t, "find x; x is 7, so 7", f.answer())
	})
	t.Run("that had ended", func(t *testing.T) {
		r := openTemplate(t, plainTemplate, nil)
		r.reply("abc", bodyWithoutTools(user("go")))
		r.reply(" no", continued(user("go"), assistant("abc Wait,")))
		require.Equal(t, turnsOf("user:go")+"abc Wait,", r.prompt())
		require.Equal(t, []string{"abc<|im_end|>", " no<|im_end|>"}, r.trainedText(r.end()))
	})
}

func TestARetryGetsTheSameContinuation(t *testing.T) {
	r := open(t)
	request := continued(user("go"), assistant("It is"))
	r.askAndLose(" 42", request)
	require.Equal(t, assistant(" 42"), r.ask(" 43", request))
	require.Equal(t, assistant(" 44"), r.ask(" 44", request), "an equal request that is no retry")
}

func TestAPrefillHasNoLogprobsAndNoStopStrings(t *testing.T) {
	for _, template := range []string{plainTemplate, opensTemplate, blockTemplate} {
		r := openTemplate(t, template, nil)
		request := with(with(continued(user("go"), assistant("1;")), "stop", ";"), "logprobs", true)
		answer := r.request(chatPath, " 2; 3", request)
		require.Equal(t, `[" 2",[" ","2"]]`, answer.Get("choices.0.[message.content,logprobs.content.#.token]").Raw)
		require.Equal(t, []string{" 2;"}, r.trainedText(r.end()))
	}
}

func TestEachChoiceContinuesThePrefill(t *testing.T) {
	r := openTemplate(t, blockTemplate, nil)
	answer := r.request(chatPath, " 42", with(continued(user("go"), assistant("It is")), "n", 2))
	require.Equal(t, `[" 42"," 42"]`, answer.Get("choices.#.message.content").Raw)
}

// The opening has one id for the last line break of the prompt and its own first one. Behind that prompt, its
// ids would have one too many.
func TestAPrefillIsRenderedFromTextIfItChangedTheHeader(t *testing.T) {
	r := openTemplate(t, blockTemplate, nil)
	r.reply(" so", continued(user("go"), assistant("It is")))
	history := []obj{user("go"), assistant("It is so"), user("more")}
	history = append(history, r.reply("x", with(bodyWithoutTools(history...), "enable_thinking", false)), user("end"))
	r.reply("x", bodyWithoutTools(history...))
	const block = "assistant:<think>\n\n</think>"
	require.Equal(t, turnsOf("user:go", block+"It is so", "user:more", block+"x", "user:end")+"<think>\n", r.prompt())
}

// A tokenizer of the SentencePiece kind puts a space before each text. This one also has one id for "cd".
func TestAPrefillThatGoesOnWithinAWordGetsNoSpace(t *testing.T) {
	r := open(t, setup{abilities: func(a *policy.Abilities) {
		a.Encode = func(text string) []rollout.TokenID { return scripted.Encode(" " + strings.ReplaceAll(text, "cd", "#")) }
	}})
	r.ask("abcx", with(bodyWithoutTools(user("go")), "max_tokens", 3))
	r.ask("e", continued(user("go"), assistant("abcd")))
	require.True(t, strings.HasSuffix(r.prompt(), "assistant\nabcd"), r.prompt())
}

func TestOnlyAPrefillIsJoinedWithWhatFollows(t *testing.T) {
	for _, c := range []struct{ name, sent, want string }{
		{"a prefill and its reply", "It is| 42", "It is 42"},
		{"a prefill in parts", "It|| is| 42", "It is 42"},
		{"an empty reply between them", "It is|| 42", "It is 42"},
		{"other messages around them", "a|It is| 42|b", "a|It is 42|b"},
		{"two of them", "It is| 1|It is| 2", "It is 1|It is 2"},
		{"a prefill alone", "a|It is", "a|It is"},
		{"a part of a prefill", "It| was", "It| was"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := open(t)
			r.ask(" 42", continued(user("go"), assistant("It is")))
			var messages []wire.Message
			for text := range strings.SplitSeq(c.sent, "|") {
				messages = append(messages, wire.Message{Message: rollout.Assistant(text)})
			}
			var texts []string
			for _, m := range r.session.scheduler.forest.joinPrefills(messages) {
				texts = append(texts, m.Content)
			}
			require.Equal(t, c.want, strings.Join(texts, "|"))
		})
	}
}

// In a chat of several speakers, each message can be one of the assistant.
func BenchmarkManyRepliesInARow(b *testing.B) {
	f := &forest{turns: []*turn{{shaping: &shaping{prefill: wire.Message{Message: rollout.Assistant("It is")}}}}}
	messages := slices.Repeat([]wire.Message{{Message: rollout.Assistant(strings.Repeat("x", 500))}}, 500)
	for b.Loop() {
		f.joinPrefills(messages)
	}
}
