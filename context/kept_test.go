package contexts_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy/scripted"
	"focus/rollout"
)

func TestFewerMessagesStayIfTheyWouldFillTheContext(t *testing.T) {
	for name, m := range map[string]contexts.Manager{
		"keep_recent":       recent(t, 6, nil),
		"prefix_summary":    prefix(t, contexts.PrefixSummaryConfig{KeepRecentTokens: 9000, MaxReplyTokens: 100}),
		"mask_observations": mask(t, contexts.MaskConfig{Keep: new(2), Batch: 10}),
	} {
		w := evenWalk(3, 1400)
		w.window = 4096
		require.Equal(t, rollout.StopAnswered, w.play(t, agent.Config{}, m).Reason(), name)
		require.Equal(t, []int{1, 2}, w.shown(w.prompts[3]), name)
	}
}

func TestARequestComesBeforeUnreadResultsThatDoNotFit(t *testing.T) {
	page := strings.Repeat("p", 2000)
	a, err := agent.New(agent.Config{
		Policy: scripted.NewWindow(scripted.Say(look("a"), "42"), 4096), Env: environment(t, envConfig{Pages: map[string]string{"a": page}}),
		Context: recent(t, 1, contexts.Turns{}),
	})
	require.NoError(t, err)
	s := steps(t, a, start(t, a).WithMessages(rollout.User(strings.Repeat("r", 2000))), 3)
	require.Contains(t, text(s.Last().Prefix().Slice()), strings.Repeat("r", 2000))
}

func TestMaskingKeepsTheNotesOfAGame(t *testing.T) {
	list := combine(t,
		mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(1)}),
		summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{}, MaxFolds: 1}))
	s := play(t, playing(t, envConfig{Words: true, Talk: true}, list, 4, "move", "my notes", "move"))
	require.Equal(t, []string{"summarised", "masked"}, effects(s))
	require.Contains(t, text(s.Last().Prefix().Slice()), "my notes")
}

func TestMaskingActsBeforeTheLastStep(t *testing.T) {
	w := evenWalk(2, 50)
	w.play(t, agent.Config{MaxSteps: 3, FinalAnswer: new(false)}, mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(1)}))
	require.Equal(t, []int{1}, w.shown(w.prompts[2]))
}
