package contexts_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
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

// preferring is a manager that has only defaults.
type preferring struct {
	contexts.Base
	defaults contexts.Defaults
}

func (m preferring) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.Defaults = m.defaults
	return can
}

func TestTheDefaultsOfAList(t *testing.T) {
	type d = contexts.Defaults
	for name, c := range map[string]struct{ first, second, want d }{
		"both want a final answer": {d{FinalAnswer: true}, d{FinalAnswer: true}, d{FinalAnswer: true}},
		"only the first does":      {d{FinalAnswer: true}, d{}, d{}},
		"only the second does":     {d{}, d{FinalAnswer: true}, d{}},
		"the lowest limit":         {d{MaxTokens: 5}, d{MaxTokens: 9}, d{MaxTokens: 5}},
		"one has no limit":         {d{MaxTokens: 5}, d{}, d{MaxTokens: 5}},
		"the first action":         {d{Action: rollout.ActionText}, d{}, d{Action: rollout.ActionText}},
	} {
		list, err := contexts.Combine(preferring{defaults: c.first}, preferring{defaults: c.second})
		require.NoError(t, err)
		got := list.Abilities().Defaults
		got.BranchPoints = nil // they have their own tests
		assert.Equal(t, c.want, got, name)
	}
}

// continuingAgent notes the turn that a prompt continues.
type continuingAgent struct {
	contexts.Agent
	from **rollout.Turn
}

func (continuingAgent) Policy() policy.Policy { return scripted.New(nil) }

func (a continuingAgent) Abilities() policy.Abilities {
	return policy.Abilities{Continue: func(from *rollout.Turn, _ []rollout.Message, _ []rollout.ToolSchema) (policy.Prompt, error) {
		*a.from = from
		return policy.Prompt{}, nil
	}}
}

func TestWhichTurnAPromptContinues(t *testing.T) {
	ids := rollout.NewTokens(1, 2, 3, 4)
	task := &rollout.Turn{Tag: rollout.TagTask, Covers: 1}
	ownFold := &rollout.Turn{Tag: rollout.TagFold, Covers: 1}
	lastSegment := &rollout.Turn{Context: ids, PrefixLen: 3, Begun: 2, Covers: 1}
	for name, c := range map[string]struct {
		turns []*rollout.Turn
		want  *rollout.Turn
	}{
		"a question has changed nothing": {[]*rollout.Turn{task, {Tag: rollout.TagFold}}, task},
		"inside a fold":                  {[]*rollout.Turn{task, ownFold}, ownFold},
		"a turn covers no message":       {[]*rollout.Turn{task, {Tag: rollout.TagTask}}, nil},
		"the last segment":               {[]*rollout.Turn{lastSegment}, lastSegment},
		"a last segment without ids": {
			[]*rollout.Turn{{Context: ids, PrefixLen: 4, Begun: 3, Covers: 1}}, &rollout.Turn{Context: ids, PrefixLen: 1, Begun: 3, Covers: 1},
		},
	} {
		var got *rollout.Turn
		_, err := contexts.Base{}.Prepare(rollout.State{}.WithMessages(rollout.User("task")).WithTurn(c.turns...), continuingAgent{from: &got}, nil)
		require.NoError(t, err, name)
		assert.Equal(t, c.want, got, name)
	}
}

func TestThePromptOfAnUnfinishedReplyIsItsIDs(t *testing.T) {
	cut := &rollout.Turn{Tag: rollout.TagTask, Context: rollout.NewTokens(1, 2), Covers: 1, Finish: rollout.FinishLength}
	got, err := contexts.AppendOnly{Continuation: true}.Prepare(rollout.State{}.WithMessages(rollout.Assistant("a")).WithTurn(cut), nil, nil)
	require.NoError(t, err)
	assert.Equal(t, policy.Prompt{Tokens: cut.Context, Covers: 1, Exact: true}, got)
}

func TestWhichQuestionsContinueARow(t *testing.T) {
	withoutLast := func(q *contexts.Question) { q.Messages = q.Messages[:len(q.Messages)-1] }
	for name, c := range map[string]struct {
		manager asker
		rows    string
	}{
		"a follow-up quotes the reasoning too": {asking(afresh, question(followUp).with(func(q *contexts.Question) { q.Messages[1].Reasoning = "hmm" })), "tt ff t"},
		"a follow-up asks nothing":             {asking(afresh, question(followUp).with(withoutLast)), "tt f f t"},
		"it ends with a reply to the task":     {asking(question(onLive).with(withoutLast).with(withoutLast)), "tt f t"},
		"its beginning fits the sequence":      {asking(question(onLive).with(func(q *contexts.Question) { q.Begin = "So" })), "ttf t"},
		"its beginning does not fit":           {asking(question(onLive).with(func(q *contexts.Question) { q.Begin = strings.Repeat("x", 2000) })), "tt f t"},
	} {
		w := evenWalk(2, 10)
		w.notes = []string{"<think>hmm</think>first", "second"}
		assert.Equal(t, c.rows, trainedRows(w.play(t, agent.Config{MaxResponseTokens: 2000}, c.manager)), name)
	}
}

func TestTheToolsThatAQuestionShowsAndRecords(t *testing.T) {
	separate := func(q *contexts.Question) { q.Separate = true }
	own := func(q *contexts.Question) { q.Tools = []rollout.ToolSchema{{Name: "own"}} }
	for name, c := range map[string]struct {
		question question
		want     string
	}{
		"on the conversation":           {onLive, "look"},
		"separate, on the conversation": {question(onLive).with(separate), "look"},
		"separate, on its own":          {question(afresh).with(separate), ""},
		"with its own tools":            {question(onLive).with(own), "own"},
	} {
		got := ""
		for _, tool := range foldTurns(evenWalk(2, 10).play(t, agent.Config{}, asking(c.question)))[0].Fold.Tools {
			got += tool.Name
		}
		assert.Equal(t, c.want, got, name)
	}
}

func TestAnUntrainedQuestionKeepsItsConversation(t *testing.T) {
	messages := foldTurns(evenWalk(2, 10).play(t, agent.Config{}, asking(untrained(afresh))))[0].Conversation.Messages
	require.Equal(t, 2, messages.Len())
	assert.Equal(t, "notes", messages.At(1).Content)
}

func TestAQuestionWithoutRoomNamesItsLimit(t *testing.T) {
	a := (&walk{window: 1000}).agent(t, agent.Config{}, contexts.AppendOnly{})
	c := contexts.Compaction{Agent: a, Rollout: start(t, a)}
	_, err := c.Ask(t.Context(), nil, askAfter([]rollout.Message{rollout.User(strings.Repeat("x", 1000))}))
	incomplete, ok := errors.AsType[*contexts.IncompleteError](err)
	require.True(t, ok, err)
	assert.Equal(t, rollout.StopContextFull, incomplete.Stop)
}

// changedPolicy has other abilities than the policy that it wraps.
type changedPolicy struct {
	*scripted.Policy
	change func(*policy.Abilities)
}

func (p changedPolicy) Abilities() policy.Abilities {
	can := p.Policy.Abilities()
	p.change(&can)
	return can
}

func (w *walk) withAbilities(change func(*policy.Abilities)) *walk {
	w.wrap = func(p *scripted.Policy) policy.Policy { return changedPolicy{p, change} }
	return w
}

func TestNotesInPlaceNeedOnlyAPolicyThatContinues(t *testing.T) {
	w := evenWalk(2, 10).withAbilities(func(can *policy.Abilities) { can.Append = nil })
	assert.Equal(t, "ttf t", rowTags(w.play(t, agent.Config{}, inPlace(t, 2))))
}

func TestAPolicyWithoutATokenizerFoldsAndMasks(t *testing.T) {
	w := evenWalk(2, 10).withAbilities(func(can *policy.Abilities) { can.Encode = nil })
	w.play(t, agent.Config{}, guided(t, 2))
	assert.NotContains(t, w.foldPrompts[0], firstWords)

	long := turnWithResult(strings.Repeat("x", 1000))
	c := compactionOf(w.agent(t, agent.Config{}, contexts.AppendOnly{}), contexts.ReasonOverflow, slices.Concat(long, long)...)
	got, err := mask(t, contexts.MaskConfig{Keep: new(0)}).Compact(t.Context(), c)
	require.NoError(t, err)
	assert.True(t, got.Messages[2].Masked)
}

// derivations is an agent that notes how a fold derives its own, and then stops the fold.
type derivations struct {
	contexts.Agent
	got *contexts.Derivation
}

func (a derivations) Derive(_ env.Env, d contexts.Derivation) (contexts.Runner, error) {
	*a.got = d
	return nil, context.Canceled
}

func TestGuidedNotesBeginTheAnswerAndHaveAnEighthOfTheWindow(t *testing.T) {
	a := (&walk{window: 4000}).agent(t, agent.Config{}, contexts.AppendOnly{})
	s := start(t, a).WithMessages(rollout.Assistant("a"), rollout.User("b"))
	var got contexts.Derivation
	c := contexts.Compaction{Agent: derivations{a, &got}, Rollout: s, Seed: s.Seed, Messages: s.Messages.From(0), Reason: contexts.ReasonManual}
	_, err := summarize(t, contexts.SummarizeConfig{Guided: true}).Compact(t.Context(), c)
	require.ErrorIs(t, err, context.Canceled)
	assert.True(t, got.Question.BeginsAnswer)
	assert.Equal(t, 500, got.MaxTokens)
}

// compactionOf returns one for messages after a seed of one message.
func compactionOf(a contexts.Agent, why contexts.Reason, messages ...rollout.Message) contexts.Compaction {
	seed := []rollout.Message{rollout.User("task")}
	s := rollout.NewState(rollout.Task{}, seed, nil, nil).WithMessages(messages...)
	return contexts.Compaction{Agent: a, Rollout: s, Seed: seed, Messages: s.Messages.AppendTo(nil), Reason: why}
}

func turnWithResult(result string) []rollout.Message {
	call := rollout.ToolCall{ID: "c", Name: "look", Arguments: json.RawMessage(`{}`)}
	return []rollout.Message{{Role: rollout.RoleAssistant, ToolCalls: []rollout.ToolCall{call}}, rollout.ToolResult(call, result)}
}

func TestWhatKeepRecentKeepsBesidesItsLastMessage(t *testing.T) {
	unknownWindow := (&walk{}).withAbilities(func(can *policy.Abilities) { can.Window = 0 })
	a := unknownWindow.agent(t, agent.Config{}, contexts.AppendOnly{})
	old, unread := turnWithResult("old"), turnWithResult("unread")
	for name, c := range map[string]struct{ messages, want []rollout.Message }{
		"a result needs its call":  {slices.Concat(old, unread), unread},
		"a request needs no reply": {[]rollout.Message{rollout.Assistant("a"), rollout.User("b")}, []rollout.Message{rollout.User("b")}},
	} {
		got, err := recent(t, 1, nil).Compact(t.Context(), compactionOf(a, contexts.ReasonManual, c.messages...))
		require.NoError(t, err, name)
		assert.Equal(t, c.want, got.Messages[1:], name)
	}
}

func TestKeepRecentDeclinesBeforeTheFirstReply(t *testing.T) {
	a := (&walk{}).agent(t, agent.Config{}, contexts.AppendOnly{})
	_, err := recent(t, 1, nil).Compact(t.Context(), compactionOf(a, contexts.ReasonManual, rollout.User("unread")))
	assert.ErrorIs(t, err, contexts.ErrDeclined)
}

func TestMaskingDeclinesIfThePlaceholderIsNoShorter(t *testing.T) {
	a := (&walk{}).agent(t, agent.Config{}, contexts.AppendOnly{})
	c := compactionOf(a, contexts.ReasonOverflow, slices.Concat(turnWithResult("ok"), turnWithResult("ok"))...)
	_, err := mask(t, contexts.MaskConfig{Keep: new(0)}).Compact(t.Context(), c)
	assert.ErrorIs(t, err, contexts.ErrDeclined)
}

func TestATaskWithoutRowToolsHasItsObservationsMasked(t *testing.T) {
	a, err := agent.New(agent.Config{Policy: scripted.New(nil), Env: withRowTools{environment(t, envConfig{})}})
	require.NoError(t, err)
	c := compactionOf(a, contexts.ReasonManual, rollout.Assistant("a"), rollout.User("old"), rollout.Assistant("b"), rollout.User("new"))
	got, err := mask(t, contexts.MaskConfig{Keep: new(0)}).Compact(t.Context(), c)
	require.NoError(t, err)
	assert.True(t, got.Messages[2].Masked)
}

func TestAPrefixSummaryIsMarkedForOtherManagers(t *testing.T) {
	a := (&walk{}).agent(t, agent.Config{}, contexts.AppendOnly{})
	c := compactionOf(a, contexts.ReasonManual, slices.Concat(turnWithResult(strings.Repeat("x", 100)), turnWithResult(strings.Repeat("y", 100)), turnWithResult("z"))...)
	got, err := prefix(t, contexts.PrefixSummaryConfig{KeepRecentTokens: 10}).Compact(t.Context(), c)
	require.NoError(t, err)
	assert.True(t, got.Messages[1].Summary)
}

// spentCounter always fires, and only a fold resets it.
type spentCounter struct{}

func (spentCounter) Fires(contexts.TriggerInput) bool { return true }

func (spentCounter) Abilities() contexts.TriggerAbilities {
	return contexts.TriggerAbilities{Relieve: func(state any) (any, error) { return state, nil }}
}

func TestAFoldThatResetsItsTriggerDoesNotWaitForAnOlderTurn(t *testing.T) {
	m := summarize(t, contexts.SummarizeConfig{Trigger: spentCounter{}, KeepTurns: 1})
	assert.Equal(t, "t f t", rowTags(evenWalk(1, 10).play(t, agent.Config{}, m)))
}

func TestTheModelIsToldWhereTheCallOfAResultStands(t *testing.T) {
	second := turnWithResult("b")
	for want, c := range map[string]struct {
		messages []rollout.Message
		from     string
	}{
		"Begin with the call, at 3.": {slices.Concat(turnWithResult("a"), second, second[1:]), "5"},
		"Begin with the call, at 1.": {second[1:], "1"},
	} {
		s := compactionOf(nil, "", append(c.messages, rollout.Assistant("drop"))...).Rollout
		arguments := json.RawMessage(`{"from": ` + c.from + `, "to": ` + c.from + `}`)
		_, err := contexts.DropMessages().Run(t.Context(), contexts.OperationCall{Rollout: s, Arguments: arguments})
		assert.ErrorContains(t, err, want)
	}
}

func TestAGuidedFoldThatTheServerRefusesIsRetoldInARowOfItsOwn(t *testing.T) {
	w := evenWalk(2, 1000).withAbilities(func(can *policy.Abilities) { can.Window = 0 })
	w.window = 2200
	assert.False(t, foldTurns(w.play(t, agent.Config{}, guided(t, 2)))[0].InPlace)
}

func TestOnlyGuidedNotesMustAddToTheFirstWords(t *testing.T) {
	w := evenWalk(2, 10)
	w.notes = []string{firstWords}
	assert.Equal(t, []string{"summarised"}, effects(w.play(t, agent.Config{}, inPlace(t, 2))))
}

func TestAPrefixSummaryKeepsLessThanItMayIfAReplyNeedsTheRoom(t *testing.T) {
	a := (&walk{}).agent(t, agent.Config{}, contexts.AppendOnly{})
	c := compactionOf(a, contexts.ReasonThreshold, slices.Repeat(turnWithResult(strings.Repeat("x", 1000)), 5)...)
	c.MaxPrompt = 1500
	got, err := prefix(t, contexts.PrefixSummaryConfig{KeepRecentTokens: 3000, MaxReplyTokens: 100}).Compact(t.Context(), c)
	require.NoError(t, err)
	assert.Len(t, got.Messages, 4, "the task, the summary and one turn")
}

func TestAListOfManagersThatChangeNothingManagesNothing(t *testing.T) {
	assert.False(t, contexts.Manages(contexts.WithoutStep(contexts.AppendOnly{})))
}
