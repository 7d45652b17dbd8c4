package contexts_test

import (
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/policytest"
	"focus/policy/render"
	"focus/policy/scripted"
	"focus/rollout"
)

func inPlace(t *testing.T, every int) contexts.Manager {
	return summarize(t, contexts.SummarizeConfig{InPlace: true, Trigger: contexts.Turns{Every: every}, MaxReplyTokens: 200})
}

// withTemplate gives a walk a template that shows reasoning only after the user's last message, as Qwen3's does.
// each stands before each message.
func withTemplate(t *testing.T, each string) func(*scripted.Policy) policy.Policy {
	dir := policytest.Folder()
	dir["chat_template.jinja"] = &fstest.MapFile{Data: []byte(
		"{% set ns = namespace(user=0) %}{% for m in messages %}{% if m.role == 'user' %}{% set ns.user = loop.index %}{% endif %}{% endfor %}" +
			"{% if tools %}{{ tools | tojson }}{% endif %}{% for m in messages %}" + each + "<|im_start|>{{ m.role }}\n" +
			"{% if m.reasoning_content and loop.index > ns.user %}<think>{{ m.reasoning_content }}</think>{% endif %}{{ m.content }}" +
			"{% for c in m.tool_calls or [] %}<tool_call>\n{{ c.function | tojson }}\n</tool_call>{% endfor %}<|im_end|>\n{% endfor %}" +
			"{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}")}
	chat, err := render.LoadFS(dir, render.Options{})
	require.NoError(t, err)
	return func(p *scripted.Policy) policy.Policy {
		p.Chat = chat
		return p
	}
}

func TestNotesInPlaceContinueTheSequence(t *testing.T) {
	for name, m := range map[string]contexts.Manager{
		"summarize":      inPlace(t, 3),
		"prefix_summary": prefix(t, contexts.PrefixSummaryConfig{InPlace: true, Window: 4000, ReserveTokens: 1000, KeepRecentTokens: 10}),
	} {
		t.Run(name, func(t *testing.T) {
			w := evenWalk(4, 1000)
			w.before = "<think>hmm</think>"
			w.wrap = withTemplate(t, "")
			w.notes = []string{look("9.9"), "my notes"}
			s := w.play(t, agent.Config{}, m)
			require.Equal(t, "tttff tt", rowTags(s))
			require.Equal(t, []int{0, 1, 2}, w.shown(w.foldPrompts[0]))
			require.Equal(t, 3, strings.Count(w.foldPrompts[1], "hmm"), "the template would drop the reasoning")
			require.Contains(t, w.foldPrompts[1], "Not run")
			require.Equal(t, 4, s.Env.(env.Episode[looked]).State.Pages, "a fold runs no tool of the task")
			require.Contains(t, w.prompts[3], "my notes")
			require.Equal(t, []string{"my notes"}, s.Episode().Replies[2].Notes)
			require.Equal(t, 6, s.Steps())
		})
	}
}

func TestNotesAreRetoldIfTheyCannotBeInPlace(t *testing.T) {
	unknown := func(p *scripted.Policy) policy.Policy { return windowless{p} }
	refusing := withTemplate(t, "{% if m.content and 'Stop here' in m.content %}{{ raise_exception('no') }}{% endif %}")
	roomy := evenWalk(2, 1000).play(t, agent.Config{}, inPlace(t, 2))
	turns := rollout.Regions(roomy.Turns())[0].Turns
	needed := turns[2].PrefixLen + 200
	for name, tc := range map[string]struct {
		window, response int
		wrap             func(*scripted.Policy) policy.Policy
		want             string
	}{
		"the window is just enough":   {window: needed, want: "ttf t"},
		"the window is short":         {window: needed - 1, want: "tt f t"},
		"the server refuses":          {window: needed - 200, wrap: unknown, want: "tt f t"},
		"the response is just enough": {response: needed - turns[0].PrefixLen, want: "ttf t"},
		"the response is short":       {response: needed - turns[0].PrefixLen - 1, want: "tt f t"},
		"the template refuses":        {wrap: refusing, want: "tt f t"},
	} {
		w := evenWalk(2, 1000)
		w.window, w.wrap = tc.window, tc.wrap
		require.Equal(t, tc.want, rowTags(w.play(t, agent.Config{MaxResponseTokens: tc.response}, inPlace(t, 2))), name)
	}
}

func TestAllTurnsOfAFoldInPlaceKeepTheLimitOfTheResponse(t *testing.T) {
	w := evenWalk(2, 100)
	w.notes = []string{look("a")}
	s := w.play(t, agent.Config{MaxResponseTokens: 1200}, inPlace(t, 2))
	row := rollout.Regions(s.Turns())[0]
	require.Greater(t, len(row.Turns), 3)
	require.LessOrEqual(t, row.Tokens().Len()-row.Turns[0].PrefixLen, 1200)
}

func TestNotesAfterMaskingContinueTheIDsThatTheModelHasRead(t *testing.T) {
	w := evenWalk(3, 100)
	masking := mask(t, contexts.MaskConfig{Trigger: contexts.Turns{Every: 3}, Keep: new(1)})
	s := w.play(t, agent.Config{}, masking, summarize(t, contexts.SummarizeConfig{InPlace: true, Trigger: contexts.Turns{Every: 3}, KeepTurns: 2}))
	require.Equal(t, []string{"masked", "summarised"}, effects(s))
	require.Equal(t, "tttf t", rowTags(s))
	fold := rollout.Regions(s.Turns())[0].Turns[3]
	require.Zero(t, fold.ContextVersion)
	require.Equal(t, []string{w.pages["0.0"]}, fold.Fold.Contents[3], "the stored conversation is that of the ids")
	require.Equal(t, []int{2}, w.shown(w.prompts[3]), "of the two kept turns, one is masked")

	w = evenWalk(3, 100)
	s = w.play(t, agent.Config{}, recent(t, 2, contexts.Turns{Every: 3}), inPlace(t, 3))
	require.Equal(t, "ttt f t", rowTags(s))
	require.Equal(t, []int{2}, w.shown(w.foldPrompts[0]))
}

func TestTheDefaultsLeaveRoomInPlaceForTheWorkspace(t *testing.T) {
	workspace, err := contexts.NewWorkspace(env.MemoryConfig{})
	require.NoError(t, err)
	w := evenWalk(4, 800)
	w.window = 8192
	require.Equal(t, "ttttff t", rowTags(w.play(t, agent.Config{}, workspace, summarize(t, contexts.SummarizeConfig{InPlace: true}))))
}
