package contexts_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy/scripted"
	"focus/rollout"
)

// The table has how many of the first results SWE-agent's LastNObservations(n, polling) has cleared after each turn.
func TestMaskingClearsWhatSWEAgentClears(t *testing.T) {
	for _, tc := range []struct {
		n, polling int
		cleared    []int
	}{
		{1, 1, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13}},
		{3, 1, []int{0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}},
		{5, 1, []int{0, 0, 0, 0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9}},
		{1, 2, []int{0, 0, 2, 2, 4, 4, 6, 6, 8, 8, 10, 10, 12, 12}},
		{2, 3, []int{0, 0, 0, 0, 3, 3, 3, 6, 6, 6, 9, 9, 9, 12}},
		{3, 4, []int{0, 0, 0, 0, 0, 0, 4, 4, 4, 4, 8, 8, 8, 8}},
		{5, 5, []int{0, 0, 0, 0, 0, 0, 0, 0, 4, 4, 4, 4, 4, 9}},
		{2, 7, []int{0, 0, 0, 0, 0, 4, 4, 4, 4, 4, 4, 4, 11, 11}},
	} {
		for _, trigger := range []contexts.Trigger{contexts.Turns{}, contexts.PromptTokens{Max: 1}} {
			w := evenWalk(len(tc.cleared), 50)
			// The last prompt asks for the final answer.
			s := w.play(t, agent.Config{MaxSteps: len(tc.cleared)}, mask(t, contexts.MaskConfig{Trigger: trigger, Keep: &tc.n, Batch: tc.polling}))
			require.Len(t, w.prompts, len(tc.cleared)+1, "masking costs no step")
			for turn, cleared := range tc.cleared {
				shown := w.shown(w.prompts[turn+1])
				require.Equal(t, cleared, shown[0], "%+v, turn %d", tc, turn)
				require.Len(t, shown, turn+1-cleared)
			}
			require.Equal(t, w.pages["0.0"], s.Episode().Replies[0].Observations[0].Content)
		}
	}
}

func TestMaskingKeepsUnreadResults(t *testing.T) {
	w := &walk{turns: [][]int{{50}, {50, 50, 50}}}
	w.play(t, agent.Config{}, mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(0)}))
	require.Equal(t, []int{1}, w.shown(w.prompts[2]))
	require.Equal(t, 1, strings.Count(w.prompts[2], "removed]"))
}

func TestMaskingClearsInBatchesAboveItsTrigger(t *testing.T) {
	w := evenWalk(30, 450)
	w.task = strings.Repeat("t", 2000)
	s := w.play(t, agent.Config{}, mask(t, contexts.MaskConfig{Trigger: contexts.PromptTokens{Max: 2000}}))
	require.Equal(t, 5, s.Compactions, "five results are as long as the trigger, and three stay")
}

func TestMaskingTakesMessagesOfTheUserOnlyWithoutTools(t *testing.T) {
	m := mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(1)})
	game := play(t, playing(t, envConfig{Words: true, Talk: true}, m, 3, "move"))
	require.Equal(t, 1, strings.Count(text(game.Last().Prefix().Slice()), "Go on."))
	require.Equal(t, rollout.User("Find the number."), game.Messages.At(1))
	chat := play(t, playing(t, envConfig{Talk: true}, m, 3, "hello"))
	require.Zero(t, chat.Compactions)
}

func TestMaskingResetsASpentCounterWithNothingToClear(t *testing.T) {
	m := mask(t, contexts.MaskConfig{Trigger: contexts.StateCounter{}})
	s := play(t, playing(t, envConfig{RoundCalls: 1}, m, 4, look("a"), look("b"), "42"))
	require.Contains(t, text(s.Last().Prefix().Slice()), "page b: nothing here")
}

func TestTheDefaultKeepsFewerResultsInAFullContext(t *testing.T) {
	w := evenWalk(4, 1400)
	w.window = 4096
	require.Equal(t, rollout.StopAnswered, w.play(t, agent.Config{}, mask(t, contexts.MaskConfig{})).Reason())
	require.Equal(t, []int{2, 3}, w.shown(w.prompts[4]))

	w.prompts = nil
	require.Equal(t, rollout.StopContextFull, w.play(t, agent.Config{}, mask(t, contexts.MaskConfig{Keep: new(3)})).Reason())
}

// withRowTools is an environment whose tools come from its tasks.
type withRowTools struct{ env.Env }

func (withRowTools) Abilities() env.Abilities { return env.Abilities{RowTools: true} }

func TestMaskingKeepsRequestsBesideTheToolsOfARow(t *testing.T) {
	a, err := agent.New(agent.Config{
		Policy: scripted.New(scripted.Say("hello")), Env: withRowTools{environment(t, envConfig{Talk: true})}, RowTools: true,
		Context: mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(1)}),
	})
	require.NoError(t, err)
	s := start(t, a)
	s.Task.Tools = environment(t, envConfig{}).Abilities().Tools
	require.Zero(t, steps(t, a, s, 4).Compactions)
}

func TestMaskingSparesTheResultsOfNamedTools(t *testing.T) {
	m := mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(1), KeepTools: &[]string{"plan"}})
	a := playing(t, envConfig{}, m, 5)
	s := start(t, a)
	for i, tool := range []string{"plan", "look", "plan", "look", "plan"} {
		call := rollout.ToolCall{ID: "call_0", Name: tool, Arguments: []byte("{}")}
		result := rollout.ToolResult(call, tool)
		if i > 0 {
			result.Name = "" // only the call tells the tool
		}
		s = s.WithMessages(rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}, result)
	}
	s, err := a.Compact(t.Context(), s, "")
	require.NoError(t, err)
	var results []string
	for _, m := range s.Messages.All() {
		if m.Role == rollout.RoleTool {
			results = append(results, m.Content)
		}
	}
	require.Equal(t, []string{"plan", "[old output removed]", "plan", "look", "plan"}, results)
}

func TestASparedToolMustExist(t *testing.T) {
	rehearse := func(c envConfig, tool string) error {
		m := mask(t, contexts.MaskConfig{KeepTools: &[]string{tool}})
		a := playing(t, c, m, 5)
		return m.Abilities().Rehearse(t.Context(), start(t, a), a)
	}
	require.NoError(t, rehearse(envConfig{}, "look"))
	require.EqualError(t, rehearse(envConfig{}, "lok"), `keep_tools: the model has no tool "lok". Its tools are: look`)
	require.ErrorContains(t, rehearse(envConfig{Words: true}, "look"), "Its tools are: none")
}
