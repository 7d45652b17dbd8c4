package agent

import (
	"context"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	contexts "focus/context"
	"focus/parser"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

// chatml returns a chat template whose prompts end with header.
func chatml(header string) string {
	return "{% if tools %}{{ tools | tojson }}{% endif %}{% for m in messages %}<|im_start|>{{ m.role }}\n{{ m.content }}" +
		"{% for c in m.tool_calls or [] %}<tool_call>\n{{ c.function | tojson }}\n</tool_call>{% endfor %}<|im_end|>\n{% endfor %}" +
		"{% if add_generation_prompt %}<|im_start|>assistant\n" + header + "{% endif %}"
}

// withTemplate returns a policy with a chat template and fixed replies.
func withTemplate(t *testing.T, template string, texts ...string) *scripted.Policy {
	t.Helper()
	return speaksWith(t, render.Options{}, template, texts...)
}

func speaksWith(t *testing.T, o render.Options, template string, texts ...string) *scripted.Policy {
	t.Helper()
	dir := policytest.Folder()
	dir["chat_template.jinja"] = &fstest.MapFile{Data: []byte(template)}
	chat, err := render.LoadFS(dir, o)
	require.NoError(t, err)
	pol := scripted.New(scripted.Say(texts...))
	pol.Chat = chat
	return pol
}

// The reasoning may begin in the prompt instead of the reply. A call inside the
// reasoning does not run, and a reply that ends inside it has no answer.
func TestPromptsThatOpenTheReasoning(t *testing.T) {
	s := playTask(t, newAgent(t, Config{Policy: withTemplate(t, chatml("<think>\n"), "maybe "+add(100)+"\n</think>\n\n"+add(2), "done\n</think>\n\ntwo")}))
	require.Equal(t, 2.0, reward(t, s))
	reply := s.Messages.At(1)
	require.Contains(t, reply.Reasoning, "maybe")
	require.Len(t, reply.ToolCalls, 1)

	words := Config{Env: counting{}, Policy: withTemplate(t, chatml("<think>\n"), "the answer is two")}
	s = playTask(t, newAgent(t, words))
	last := s.Messages.At(s.Messages.Len() - 1)
	require.Empty(t, last.Content)
	require.Equal(t, "the answer is two", last.Reasoning)
}

// A reply of several segments is judged when it is whole, by what it answers.
func TestSegmentsJudgeTheAnswerAlone(t *testing.T) {
	segments := contexts.Segments{Tokens: 4}
	for name, c := range map[string]struct{ header, text, want string }{
		"the prompt opens the reasoning": {"<think>\n", "is it 3?\n</think>\n\nI give up", "I give up"},
		"the reply opens it":             {"", "<think>is it 3?</think>I give up", "I give up"},
		"it never closes":                {"<think>\n", "is it 3?", ""},
		"none":                           {"", "I give up", "I give up"},
	} {
		t.Run(name, func(t *testing.T) {
			whole := append(scripted.Encode(c.text), scripted.IMEnd)
			for _, p := range []parser.Parser{nil, parser.Auto(), parser.TokenChunk()} {
				pol := scripted.New(func(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) { return whole[int(c.N)*4:], nil })
				pol.Chat = withTemplate(t, chatml(c.header)).Chat
				s := playTask(t, newAgent(t, Config{Policy: pol, Env: counting{}, Context: segments, MaxSteps: 99, Parser: p}))
				action := s.Last().Transition.Action.(rollout.TokenChunk)
				require.True(t, action.Final)
				require.Equal(t, c.want, action.Reply)
			}
		})
	}
}

func TestCutSegmentsInAThinkBlockOfThePromptAreNoAnswer(t *testing.T) {
	segments := contexts.Segments{Tokens: 4}
	pol := scripted.New(func(context.Context, scripted.Call) ([]rollout.TokenID, error) {
		return scripted.Encode("3or4 and so on"), nil
	})
	pol.Chat = withTemplate(t, chatml("<think>\n")).Chat
	c := Config{Policy: pol, Env: counting{}, Context: segments, MaxSteps: 2}
	s := playTask(t, newAgent(t, c))
	require.Equal(t, rollout.TokenChunk{Final: true, Reasoning: "3or43or4"}, s.Settled.Action)

	c.FinalAnswer = new(true)
	s = playTask(t, newAgent(t, c))
	require.Equal(t, rollout.TokenChunk{Tokens: scripted.Encode("3or4"), Final: true, Reasoning: "3or4"}, s.Last().Transition.Action)

	c.MaxRolloutTokens = 8 // none are left for the final answer
	s = playTask(t, newAgent(t, c))
	require.Equal(t, rollout.TokenChunk{Final: true, Reasoning: "3or43or4"}, s.Settled.Action)
}

// If the template cannot render the conversation, the rollout ends with its own
// stop reason and is not tried again.
func TestTemplateThatRefusesIsNoFailureOfTheInfrastructure(t *testing.T) {
	refuses := "{% for m in messages if m.content == '2' %}{{ raise_exception('not a two') }}{% endfor %}" + chatml("")
	s := playTask(t, newAgent(t, Config{Policy: withTemplate(t, refuses, add(2), "two")}))
	require.Equal(t, rollout.StopRefused, s.Reason())
	require.Equal(t, 2.0, reward(t, s), "the environment must score the rollout")
	require.Equal(t, rollout.FailureTask, s.Failure.Class)
	require.Contains(t, s.Failure.Detail, "not a two")

	// If the template refuses the task's own messages, the rollout has no reward. This
	// is not an infrastructure failure either.
	s = playTask(t, newAgent(t, Config{Policy: withTemplate(t, "{% for m in messages if m.content == 'count' %}{{ raise_exception('no') }}{% endfor %}"+chatml(""), "two")}))
	require.Equal(t, rollout.StopFailed, s.Reason())
	require.Equal(t, rollout.FailureTask, s.Failure.Class)
	_, scored := s.Reward()
	require.False(t, scored)
}

// With history: fail a template that rewrites the history ends the rollout as one that
// refuses the conversation does: nothing broke, and the environment scores it.
func TestRewrittenHistoryThatIsForbidden(t *testing.T) {
	rewrites := strings.Replace(chatml(""), "{{ m.content }}", "{{ m.content if loop.last else m.content | replace('one', '1') }}", 1)
	s := playTask(t, newAgent(t, Config{Policy: speaksWith(t, render.Options{History: render.Fail}, rewrites, "one "+add(2), "two")}))
	require.Equal(t, rollout.StopRefused, s.Reason())
	require.Equal(t, rollout.FailureTask, s.Failure.Class)
	require.Contains(t, s.Failure.Detail, "set history to keep or fork")
	require.Equal(t, 2.0, reward(t, s))
}
