package contexts_test

import (
	"context"
	"fmt"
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

// forwarding is the usual decorator: it holds a manager in a field, and passes each call on.
type forwarding struct {
	inner       contexts.Manager
	compactions *int
}

func (m forwarding) Abilities() contexts.Abilities { return m.inner.Abilities() }

func (m forwarding) Prepare(s rollout.State, a contexts.Agent, tools []rollout.ToolSchema) (policy.Prompt, error) {
	return m.inner.Prepare(s, a, tools)
}

func (m forwarding) RecordReply(s rollout.State, p policy.Prompt, reply rollout.Message, a contexts.Agent) rollout.State {
	return m.inner.RecordReply(s, p, reply, a)
}

func (m forwarding) Apply(ctx context.Context, s rollout.State, action rollout.Action, a contexts.Agent, end contexts.Ending) (contexts.Applied, error) {
	return m.inner.Apply(ctx, s, action, a, end)
}

func (m forwarding) ShouldCompact(s rollout.State, p policy.Prompt, a contexts.Agent) bool {
	return m.inner.ShouldCompact(s, p, a)
}

func (m forwarding) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	*m.compactions++
	return m.inner.Compact(ctx, c)
}

type forwardingTrigger struct {
	inner contexts.Trigger
	calls *int
}

func (t forwardingTrigger) Abilities() contexts.TriggerAbilities { return t.inner.Abilities() }

func (t forwardingTrigger) Fires(in contexts.TriggerInput) bool {
	*t.calls++
	return t.inner.Fires(in)
}

// walker reads a long page in each turn, and now and then calls a context tool that it is shown. Its notes say whether
// their request has shown the word SECRET.
func walker(_ context.Context, c scripted.Call) ([]rollout.TokenID, error) {
	text, lot := c.Text(), uint64(c.Sampling.Seed)%3
	_, begun, _ := strings.Cut(text[strings.LastIndex(text, "<|im_start|>"):], "assistant\n")
	reply := look("long")
	switch {
	case strings.Contains(text, "Write the notes") || strings.Contains(text, "Write exactly these parts"):
		reply = fmt.Sprint("Shown: ", strings.Contains(text, "SECRET"))
	case begun == "" && lot == 0 && strings.Contains(text, `"drop_messages"`):
		reply = call("drop_messages", `{"from": 1, "to": 2}`)
	case begun == "" && lot == 0 && strings.Contains(text, `"recall"`):
		reply = call("stored", "{}")
	}
	return append(scripted.Encode(strings.TrimPrefix(reply, begun)), scripted.IMEnd), nil
}

// walkWith plays one rollout that is too long for its window. A round has so many calls, unless that is 0.
func walkWith(t *testing.T, m contexts.Manager, roundCalls int) rollout.State {
	pages := map[string]string{"long": "SECRET" + strings.Repeat(" grass", 60)}
	a, err := agent.New(agent.Config{
		Policy: scripted.NewWindow(walker, 4400), Context: m, MaxSteps: 14, MaxTokens: 100,
		Env: environment(t, envConfig{Want: "42", Pages: pages, RoundCalls: roundCalls}),
	})
	require.NoError(t, err)
	return playLate(t, a)
}

// rowsOf returns all that the training sequences of a rollout are made from.
func rowsOf(s rollout.State) []string {
	all := []string{fmt.Sprint(s.Reason(), s.FreeSteps, s.Env, s.Rewrites.AppendTo(nil))}
	for turn := range s.Turns() {
		all = append(all, fmt.Sprint(turn.Tag, turn.Sampling.Seed, turn.Sampling.MaxTokens, turn.PrefixLen, textOf(turn.Context)))
	}
	return all
}

func TestAWrapperGivesTheRowsOfItsManager(t *testing.T) {
	workspace, err := contexts.NewWorkspace(env.MemoryConfig{})
	require.NoError(t, err)
	whole := rowsOf(walkWith(t, nil, 0))
	for name, c := range map[string]struct {
		bare       contexts.Manager
		roundCalls int
	}{
		"append only":       {bare: contexts.AppendOnly{}},
		"segments":          {bare: contexts.Segments{Tokens: 40}},
		"keep recent":       {bare: recent(t, 2, contexts.Turns{Every: 3})},
		"mask":              {bare: mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}, Keep: new(1)})},
		"a counter":         {bare: summarize(t, contexts.SummarizeConfig{Trigger: contexts.StateCounter{}}), roundCalls: 3},
		"a full context":    {bare: summarize(t, contexts.SummarizeConfig{Trigger: contexts.Turns{Every: 99}})},
		"a literal":         {bare: &contexts.Summarize{}},
		"prefix summary":    {bare: prefix(t, contexts.PrefixSummaryConfig{})},
		"in the background": {bare: prefix(t, contexts.PrefixSummaryConfig{BackgroundTokens: 900})},
		"context tools":     {bare: tools(t)},
		"workspace":         {bare: workspace},
		"a list of tools":   {bare: combine(t, contexts.Segments{Tokens: 400}, workspace)},
	} {
		for place, put := range map[string]func(contexts.Manager) contexts.Manager{
			"alone":     func(m contexts.Manager) contexts.Manager { return m },
			"in a list": func(m contexts.Manager) contexts.Manager { return combine(t, m, tools(t, forget(nil))) },
		} {
			t.Run(name+"/"+place, func(t *testing.T) {
				bare := walkWith(t, put(c.bare), c.roundCalls)
				want := rowsOf(bare)
				require.Equal(t, name == "append only" && place == "alone", slices.Equal(whole, want), "whether the manager changes nothing")
				assert.Equal(t, want, rowsOf(walkWith(t, put(struct{ contexts.Manager }{c.bare}), c.roundCalls)), "embedded")
				decorator := forwarding{c.bare, new(int)}
				assert.Equal(t, want, rowsOf(walkWith(t, put(struct{ contexts.Manager }{decorator}), c.roundCalls)), "forwarded")
				if contexts.Compacts(c.bare) {
					assert.Positive(t, bare.Compactions)
					assert.GreaterOrEqual(t, *decorator.compactions, bare.Compactions, "each compaction has passed the wrapper")
				}
			})
		}
	}
}

func TestAWrapperGivesTheRowsOfItsTrigger(t *testing.T) {
	tokens := contexts.PromptTokens{Max: 2000}
	for name, c := range map[string]struct {
		bare       contexts.Trigger
		roundCalls int
	}{
		"tokens":                      {bare: tokens},
		"the default of tokens":       {bare: contexts.PromptTokens{}},
		"fewer tokens than the task":  {bare: contexts.PromptTokens{Max: 10}},
		"turns":                       {bare: contexts.Turns{Every: 3}},
		"a counter":                   {bare: contexts.StateCounter{}, roundCalls: 3},
		"a state":                     {bare: contexts.OnState(func(s looked) bool { return s.Pages == 4 })},
		"any of tokens and a counter": {bare: contexts.NewAnyOf(tokens, contexts.StateCounter{}), roundCalls: 5},
		"any of tokens and turns":     {bare: contexts.NewAnyOf(tokens, contexts.Turns{Every: 2})},
	} {
		for kind, manager := range map[string]func(contexts.Trigger) contexts.Manager{
			"summarize": func(on contexts.Trigger) contexts.Manager { return summarize(t, contexts.SummarizeConfig{Trigger: on}) },
			"mask":      func(on contexts.Trigger) contexts.Manager { return mask(t, contexts.MaskConfig{Trigger: on}) },
		} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				bare := walkWith(t, manager(c.bare), c.roundCalls)
				require.Positive(t, bare.Compactions)
				decorator := forwardingTrigger{c.bare, new(int)}
				for _, wrapped := range []contexts.Trigger{struct{ contexts.Trigger }{c.bare}, decorator} {
					assert.Equal(t, rowsOf(bare), rowsOf(walkWith(t, manager(wrapped), c.roundCalls)), "%T", wrapped)
				}
				assert.Positive(t, *decorator.calls)
			})
		}
	}
}

// hiding hides a word from the manager that it wraps.
type hiding struct{ contexts.Manager }

func (m hiding) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	for i := range c.Messages {
		c.Messages[i].Content = strings.ReplaceAll(c.Messages[i].Content, "SECRET", "******")
	}
	return m.Manager.Compact(ctx, c)
}

func TestNotesAreWrittenFromWhatAWrapperPassesOn(t *testing.T) {
	for _, background := range []int{0, 900} {
		m := prefix(t, contexts.PrefixSummaryConfig{BackgroundTokens: background})
		for want, m := range map[string]contexts.Manager{"Shown: true": m, "Shown: false": hiding{m}} {
			folds := foldTurns(walkWith(t, m, 0))
			require.NotEmpty(t, folds)
			for _, turn := range folds {
				assert.Equal(t, want, turn.Reply.Content, "with %d tokens in the background", background)
			}
		}
	}
}

// A wrapper can have its own Prepare, so the rewards must not take its prompts for those of the episode.
func TestOnlyABuiltInManagerItselfIsKnownToOnlyAppend(t *testing.T) {
	onlyAppends := func(m contexts.Manager) bool { return contexts.Members(m)[0].OnlyAppends() }
	assert.True(t, onlyAppends(nil))
	for _, m := range []contexts.Manager{
		contexts.AppendOnly{}, &contexts.AppendOnly{}, contexts.Segments{}, &contexts.Segments{}, contexts.KeepRecent{}, &contexts.KeepRecent{},
		&contexts.MaskObservations{}, &contexts.Summarize{}, &contexts.PrefixSummary{}, contexts.WithoutStep(&contexts.Summarize{}),
	} {
		assert.True(t, onlyAppends(m), "%T", m)
		assert.False(t, onlyAppends(struct{ contexts.Manager }{m}), "around %T", m)
	}
	for _, m := range []contexts.Manager{
		contexts.Base{}, &contexts.ContextTools{}, &contexts.Workspace{}, (*contexts.Summarize)(nil),
		struct{ contexts.KeepRecent }{}, &struct{ contexts.Summarize }{},
	} {
		assert.False(t, onlyAppends(m), "%T", m)
	}
}

// recordingFirst records a turn with some sampled ids, and then asks a question.
type recordingFirst struct {
	contexts.Base
	sampled int
	// limit gets the token limit of the question.
	limit *int
}

func (m recordingFirst) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	turn := rollout.NewTurn(rollout.NewTokens(1, 2), rollout.Completion{Tokens: make([]rollout.TokenID, m.sampled)})
	c.Asked.Record(turn, turn)
	answer, err := c.AskOne(ctx, contexts.Question{Messages: []rollout.Message{rollout.User("Write the notes")}})
	if err == nil && *m.limit == 0 {
		*m.limit = answer.Sampling.MaxTokens
	}
	return contexts.Result{Unchanged: true}, err
}

func TestARecordedTurnIsChargedOnceToTheBudgetOfQuestions(t *testing.T) {
	limitAfter := func(sampled int) (limit int) {
		m := recordingFirst{contexts.Base{Trigger: contexts.Turns{}}, sampled, &limit}
		evenWalk(1, 10).play(t, agent.Config{MaxRolloutTokens: 600}, m)
		return limit
	}
	assert.Equal(t, 50, limitAfter(10)-limitAfter(60))
}
