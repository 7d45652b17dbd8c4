package contexts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/context/internal/summary"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// watched records whether each prompt was rendered or continued.
type watched struct {
	*scripted.Policy
	made *[]string
}

func (w watched) Prepare(messages []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	*w.made = append(*w.made, "rendered")
	return w.Policy.Prepare(messages, tools)
}

func (w watched) Continue(prev *rollout.Turn, all []rollout.Message, tools []rollout.ToolSchema) (policy.Prompt, error) {
	*w.made = append(*w.made, "continued")
	return w.Policy.Continue(prev, all, tools)
}

func (w watched) Abilities() policy.Abilities {
	a := w.Policy.Abilities()
	a.Continue = w.Continue
	return a
}

// oddCall returns a call with a spacing that no chat template writes.
func oddCall(name, arguments string) string {
	return "<tool_call>{\"arguments\":" + arguments + ",\"name\":\"" + name + "\"}</tool_call>"
}

// A fold continues its own turns by their exact ids, even when malformed notes are
// corrected. So the fold is one training row.
func TestAFoldContinuesExactly(t *testing.T) {
	m := summarize(t, contexts.SummarizeConfig{Trigger: contexts.StateCounter{}, StructuredSummary: true})
	replies := []string{
		oddCall("look", `{"page":"a"}`), oddCall("store", `{"text":"x","name":"n"}`), " so it is ",
		`{"facts": [], "done": [], "open": [], "next": "go on"}`, "7",
	}
	pol := watched{scripted.New(scripted.Say(replies...)), &[]string{}}
	a, err := agent.New(agent.Config{Policy: pol, Env: environment(t, envConfig{Want: "7", RoundCalls: 1, Workspace: true}), Context: m, MaxSteps: 8})
	require.NoError(t, err)
	s := play(t, a)
	require.Equal(t, rollout.StopAnswered, s.Reason())
	require.Equal(t, []string{
		"rendered", "continued", // the task's two prompts, the second one folded instead
		"rendered", "continued", "continued", // the fold; its last prompt asks for a repair
		"rendered", "rendered", // the folded context, measured and sent
	}, *pol.made)

	var folds []rollout.Region
	for _, region := range rollout.Regions(s.Turns()) {
		if region.Tag == rollout.TagFold {
			folds = append(folds, region)
		}
	}
	require.Len(t, folds, 1)
	var issues []string
	shown, seeds := text(folds[0].Tokens().Slice()), map[int64]bool{}
	for i, turn := range folds[0].Turns {
		require.Contains(t, shown, replies[1+i]+"<|im_end|>")
		issues, seeds[turn.Sampling.Seed] = append(issues, turn.Issue), true
	}
	require.Equal(t, []string{"", string(summary.Malformed) + ": it is not one JSON object", ""}, issues)
	require.Len(t, seeds, 3)
}
