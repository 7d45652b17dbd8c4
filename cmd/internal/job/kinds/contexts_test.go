package kinds

import (
	"testing"

	"github.com/stretchr/testify/require"

	"focus/cmd/internal/job"
	contexts "focus/context"
	"focus/internal/config"
	"focus/rollout"
)

// manager builds the context section of a job file.
func manager(t *testing.T, r *job.Registry, text string) (contexts.Manager, error) {
	t.Helper()
	doc, err := config.Parse("job.yaml", []byte("context: "+text))
	require.NoError(t, err)
	var c struct {
		Context config.Section `yaml:"context"`
	}
	require.NoError(t, doc.Decode(&c))
	return r.Managers.Build(job.Deps{}, c.Context)
}

// always is a trigger of a user, with its own key.
type always struct {
	Loud bool `yaml:"loud"`
}

func (always) Fires(contexts.TriggerInput) bool { return true }

func (always) Abilities() contexts.TriggerAbilities { return contexts.TriggerAbilities{} }

func TestContextsByYAML(t *testing.T) {
	r := Builtin()
	RegisterTrigger(r, "always", "at every step", func(c always) (contexts.Trigger, error) { return c, nil })
	RegisterContext(r, "mine", "a manager of one's own", func(c struct {
		Tokens int `yaml:"tokens"`
	}) (contexts.Manager, error) {
		return contexts.KeepRecent{Trigger: contexts.PromptTokens{Max: c.Tokens}}, nil
	})
	for _, tc := range []struct {
		text string
		keep int
		want contexts.Trigger
	}{
		{"keep_recent", 4, contexts.PromptTokens{}},
		{"{kind: keep_recent, keep: 2, trigger: state_counter}", 2, contexts.StateCounter{}},
		{"{kind: keep_recent, trigger: {kind: prompt_tokens, max: 4096}}", 4, contexts.PromptTokens{Max: 4096}},
		{"{kind: keep_recent, trigger: {kind: state_counter, remaining: a, maximum: b}}", 4, contexts.StateCounter{Remaining: "a", Maximum: "b"}},
		{"{kind: keep_recent, trigger: {kind: always, loud: true}}", 4, always{Loud: true}},
		{"{kind: keep_recent, trigger: {kind: any_of, triggers: [state_counter, {kind: prompt_tokens, max: 9}]}}", 4, contexts.NewAnyOf(contexts.StateCounter{}, contexts.PromptTokens{Max: 9})},
		{"{kind: keep_recent, keep: 0, trigger: {kind: turns, every: 3}}", 0, contexts.Turns{Every: 3}},
		{"{kind: mine, tokens: 7}", 0, contexts.PromptTokens{Max: 7}},
	} {
		m, err := manager(t, r, tc.text)
		require.NoError(t, err, tc.text)
		require.Equal(t, contexts.KeepRecent{Trigger: tc.want, Keep: tc.keep}, m, tc.text)
	}
}

func TestContextProblemsAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		"{kind: summarize, memory_role: tool}":                                             `context.memory_role: "tool"`,
		"{kind: summarize, fold_workspace: disk}":                                          `context.fold_workspace: is "disk"`,
		"{kind: summarize, sampling: {top_p: 2}}":                                          "context.sampling: top-p 2",
		"{kind: summarize, in_place: true, fold_workspace: memory}":                        "fold_workspace: a fold in place",
		"{kind: summarize, keep_turns: -1}":                                                "context.keep_turns: -1",
		"{kind: mask_observations, keep: -1}":                                              "context.keep: -1",
		"{kind: mask_observations, trigger: {kind: turns, every: -1}}":                     "context.trigger.every: -1",
		"{kind: segments, tokens: 4, stop: ['']}":                                          "context.stop: has an empty text",
		"{kind: summarize, penalty_cap: -1}":                                               "context.penalty_cap: -1",
		"{kind: prefix_summary, keep_recent_tokens: -1}":                                   "context.keep_recent_tokens: -1",
		"{kind: prefix_summary, window: 2048, reserve_tokens: 16384}":                      "context.reserve_tokens: 16384, must be less than the window of 2048 tokens",
		"{kind: prefix_summary, sampling: {min_p: 2}}":                                     "context.sampling: min-p 2",
		"{kind: context_tools, operations: [forget]}":                                      `context.operations: has "forget"`,
		"{kind: context_tools, operations: [drop, drop]}":                                  `context.operations: has "drop"`,
		"{kind: keep_recent, keep: -1}":                                                    "context.keep: -1",
		"{kind: keep_recent, trigger: {kind: prompt_token}}":                               `context.trigger.kind: no compaction trigger of kind "prompt_token"; did you mean "prompt_tokens"?`,
		"{kind: keep_recent, trigger: {kind: prompt_tokens, max: -1}}":                     "context.trigger.max: -1",
		"{kind: keep_recent, trigger: {kind: any_of}}":                                     "context.trigger.triggers: needs at least one",
		"{kind: keep_recent, trigger: {kind: any_of, triggers: [{kind: state_counters}]}}": "context.trigger.triggers[0].kind: no compaction trigger",
	} {
		_, err := manager(t, Builtin(), text)
		require.ErrorContains(t, err, want, text)
	}
}

func TestSummarizeByYAML(t *testing.T) {
	m, err := manager(t, Builtin(), `{kind: summarize, trigger: state_counter, max_interactions: 1, max_prompt_tokens: 2, max_reply_tokens: 3,
  summary_target_tokens: 4, require_complete_reply: true, structured_summary: true, sampling: {temperature: 0.5, top_k: 5},
  instruction: i, fold_workspace: memory, transcript_template: "t {transcript}", memory_role: assistant, render_counters: [n],
  resume_instruction: r, include_folded_guidance: false, penalty_cap: 0.5}`)
	require.NoError(t, err)
	c := m.(*contexts.Summarize).Config()
	require.NotNil(t, c.FoldWorkspace)
	c.FoldWorkspace = nil
	no, limit := false, 0.5
	require.Equal(t, contexts.SummarizeConfig{
		Trigger: contexts.StateCounter{}, MaxInteractions: 1, MaxPromptTokens: 2, MaxReplyTokens: 3, SummaryTargetTokens: 4,
		RequireCompleteReply: true, StructuredSummary: true, Sampling: &rollout.SamplingParams{Temperature: 0.5, TopP: 1, TopK: 5},
		Instruction: "i", TranscriptTemplate: "t {transcript}", MemoryRole: rollout.RoleAssistant, ResumeInstruction: "r",
		IncludeFoldedGuidance: &no, PenaltyCap: &limit, RenderCounters: []string{"n"},
	}, c)
}

func TestPrefixSummaryByYAML(t *testing.T) {
	m, err := manager(t, Builtin(), `{kind: prefix_summary, reserve_tokens: 1, keep_recent_tokens: 2, window: 3, max_reply_tokens: 4,
  instructions: i, sampling: {temperature: 0}}`)
	require.NoError(t, err)
	require.Equal(t, contexts.PrefixSummaryConfig{
		ReserveTokens: 1, KeepRecentTokens: 2, Window: 3, MaxReplyTokens: 4, Instructions: "i", Sampling: &rollout.SamplingParams{TopP: 1},
	}, m.(*contexts.PrefixSummary).Config())
}

func TestContextToolsByYAML(t *testing.T) {
	for text, want := range map[string][]string{
		"context_tools": {"drop_messages", "summarise_messages"},
		"{kind: context_tools, operations: [summarise]}": {"summarise_messages"},
	} {
		m, err := manager(t, Builtin(), text)
		require.NoError(t, err)
		var got []string
		for _, s := range m.Abilities().Schemas {
			got = append(got, s.Name)
		}
		require.Equal(t, want, got)
	}
}

// A new kind needs scenarios in package contexts, whose tests cannot see this registry. workspace never rewrites,
// and python needs a job, so its cases are in cmd/internal/job/method.
func TestEveryManagerIsKnownToTheScenarios(t *testing.T) {
	withScenarios := []string{"append_only", "context_tools", "keep_recent", "mask_observations", "prefix_summary", "segments", "summarize"}
	require.ElementsMatch(t, append(withScenarios, "workspace", "python"), Builtin().Managers.Kinds())
	_, err := manager(t, Builtin(), "notes.py")
	require.ErrorContains(t, err, "needs the workers of a job")
}

func TestMasksAndSegmentsByYAML(t *testing.T) {
	masks, err := contexts.NewMaskObservations(contexts.MaskConfig{Keep: new(1), Trigger: contexts.PromptTokens{Max: 9}})
	require.NoError(t, err)
	segments := contexts.Segments{Tokens: 8}
	for text, want := range map[string]contexts.Manager{
		"append_only":                 contexts.AppendOnly{},
		"{kind: segments, tokens: 8}": segments,
		"{kind: mask_observations, keep: 1, trigger: {kind: prompt_tokens, max: 9}}": masks,
	} {
		m, err := manager(t, Builtin(), text)
		require.NoError(t, err, text)
		require.Equal(t, want, m, text)
	}
}
