package contexts_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/env"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

const firstWords = "The results so far were:\n1."

func guided(t *testing.T, every int) contexts.Manager {
	return summarize(t, contexts.SummarizeConfig{Guided: true, Trigger: contexts.Turns{Every: every}, MaxReplyTokens: 200})
}

// outline has the first letter of each role after the seed, and a star for the notes.
func outline(s rollout.State) (roles string) {
	for _, m := range s.Messages.From(len(s.Seed)) {
		roles += string(m.Role[:1])
		if strings.Contains(m.Content, firstWords) {
			roles += "*"
		}
	}
	return roles
}

func TestGuidedNotesAnswerTheLastFoldedCall(t *testing.T) {
	w := &walk{turns: [][]int{{50}, {50, 50}, {50, 50}}, notes: []string{" one", " two"}, before: "<think>hmm</think>Next."}
	s := w.play(t, agent.Config{}, guided(t, 1))
	require.Equal(t, "ttf tf t", rowTags(s), "the first fold waits for an older turn")
	require.Equal(t, "at*atta", outline(s))
	require.Equal(t, []int{2}, w.shown(w.prompts[3]))
	require.Contains(t, w.foldPrompts[1], firstWords+" one")

	reply, result := s.Messages.At(len(s.Seed)), s.Messages.At(len(s.Seed)+1)
	require.Len(t, reply.ToolCalls, 1)
	assert.JSONEq(t, `{"page": "1.1"}`, string(reply.ToolCalls[0].Arguments))
	assert.Empty(t, reply.Reasoning+reply.Content)
	assert.Equal(t, reply.ToolCalls[0].ID, result.ToolCallID)
	assert.Equal(t, firstWords+" two", result.Content)
	assert.Equal(t, " one<|im_end|>", text(rollout.Regions(s.Turns())[0].Turns[2].Sampled()), "the first words are not sampled")
}

func TestOtherManagersKeepGuidedNotes(t *testing.T) {
	fourth := contexts.Turns{Every: 4}
	for want, other := range map[string]contexts.Manager{
		"at*atata": mask(t, contexts.MaskConfig{Trigger: fourth, Keep: new(1)}),
		"at*ata":   recent(t, 2, fourth),
	} {
		s := evenWalk(4, 100).play(t, agent.Config{}, other, guided(t, 3))
		assert.Len(t, effects(s), 2)
		assert.Equal(t, want, outline(s))
	}
}

// A manager in Python that edits a message keeps only its mark Summary.
func TestMaskingKeepsEditedGuidedNotes(t *testing.T) {
	a := (&walk{}).agent(t, agent.Config{}, mask(t, contexts.MaskConfig{Keep: new(0)}))
	call := rollout.ToolCall{ID: "c", Name: "look", Arguments: []byte(`{}`)}
	reply := rollout.Message{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}
	notes := rollout.ToolResult(call, firstWords)
	notes.Summary = true
	page := rollout.ToolResult(call, strings.Repeat("x", 5000))
	s, err := a.Compact(t.Context(), start(t, a).WithMessages(reply, notes, reply, page, reply, page), "")
	require.NoError(t, err)
	assert.Len(t, effects(s), 1)
	assert.Equal(t, "at*atat", outline(s))
}

func TestAGuidedFoldAsksForALengthOnlyIfOneIsSet(t *testing.T) {
	for target, want := range map[int]string{0: "task needs.<|im_end|>", 70: "task needs. Aim at 70 tokens"} {
		w := evenWalk(2, 10)
		w.play(t, agent.Config{}, summarize(t, contexts.SummarizeConfig{Guided: true, Trigger: contexts.Turns{Every: 2}, SummaryTargetTokens: target}))
		assert.Contains(t, w.foldPrompts[0], want)
	}
}

func TestWhereGuidedNotesStand(t *testing.T) {
	turn := func(tokens int) []rollout.Message {
		call := rollout.ToolCall{ID: "c", Name: "look", Arguments: []byte(`{"page": "` + strings.Repeat("x", tokens) + `"}`)}
		return []rollout.Message{{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}, rollout.ToolResult(call, "seen")}
	}
	request := func(tokens int) []rollout.Message {
		return []rollout.Message{rollout.Assistant("Which?"), rollout.User(strings.Repeat("y", tokens))}
	}
	for name, c := range map[string]struct {
		turns [][]rollout.Message
		want  string
	}{
		"one turn":                  {[][]rollout.Message{turn(1)}, "at*"},
		"a long call":               {[][]rollout.Message{turn(300), turn(1)}, "u*at"},
		"a request before the call": {[][]rollout.Message{request(1), turn(1), turn(1)}, "uat*at"},
		"a request after the call":  {[][]rollout.Message{turn(1), request(1), turn(1)}, "u*uat"},
		"a request that is kept":    {[][]rollout.Message{turn(1), request(1)}, "at*au"},
		"a request without room":    {[][]rollout.Message{request(4000), turn(1), turn(1)}, "u*u"},
	} {
		a := (&walk{window: 4000}).agent(t, agent.Config{}, guided(t, 1))
		s := start(t, a)
		for _, messages := range c.turns {
			s = s.WithMessages(messages...)
		}
		s, err := a.Compact(t.Context(), s, "")
		require.NoError(t, err, name)
		assert.Equal(t, c.want, outline(s), name)
	}
}

func TestAGuidedFoldWithoutRoomAsksAfterTheRecord(t *testing.T) {
	roomy := evenWalk(2, 1000).play(t, agent.Config{}, guided(t, 2))
	needed := rollout.Regions(roomy.Turns())[0].Turns[2].PrefixLen + 200
	for window, want := range map[int]string{needed: "ttf t", needed - 1: "tt f t"} {
		w := evenWalk(2, 1000)
		w.window = window
		s := w.play(t, agent.Config{}, guided(t, 2))
		assert.Equal(t, want, rowTags(s))
		assert.Equal(t, "at*ata", outline(s))
		assert.Regexp(t, `(?s)x 1\.0\).*Write the notes.*assistant\n`+firstWords+`$`, w.foldPrompts[0])
	}
}

func TestBadGuidedNotes(t *testing.T) {
	w := evenWalk(2, 10)
	w.notes = []string{" "}
	assert.Equal(t, rollout.StopFoldFailed, w.play(t, agent.Config{}, guided(t, 2)).Reason())

	w = evenWalk(2, 10)
	w.notes = []string{look("9.9"), " facts"}
	s := w.play(t, agent.Config{}, guided(t, 2))
	assert.Equal(t, "ttff t", rowTags(s))
	assert.Equal(t, []string{firstWords + " facts"}, s.Episode().Replies[1].Notes)
}

type withoutExactIDs struct{ *scripted.Policy }

func (p withoutExactIDs) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	can.ExactTokens = false
	return can
}

func TestAPolicyWithoutExactIDsGetsNoFirstWords(t *testing.T) {
	w := evenWalk(2, 10)
	w.wrap = func(p *scripted.Policy) policy.Policy { return withoutExactIDs{p} }
	s := w.play(t, agent.Config{}, guided(t, 2))
	assert.NotContains(t, w.foldPrompts[0], firstWords)
	assert.Equal(t, "notes", s.Messages.At(len(s.Seed)+1).Content)
}

func TestGuidedRefusesOtherFormsOfNotes(t *testing.T) {
	spaces, err := env.MemoryWorkspaces(env.MemoryConfig{})
	require.NoError(t, err)
	err = contexts.SummarizeConfig{Guided: true, StructuredSummary: true, FoldWorkspace: spaces, MemoryRole: rollout.RoleAssistant}.Validate()
	for _, key := range []string{"structured_summary", "fold_workspace", "memory_role"} {
		assert.ErrorContains(t, err, key)
	}
}
