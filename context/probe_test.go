package contexts_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"focus/agent"
	contexts "focus/context"
	"focus/policy"
	"focus/policy/scripted"
	"focus/rollout"
)

// besideBase forwards to a manager, but has the abilities of Base.
type besideBase[M contexts.Compactor] struct {
	contexts.Base
	inner M
}

func (m besideBase[M]) ShouldCompact(s rollout.State, p policy.Prompt, a contexts.Agent) bool {
	return m.inner.ShouldCompact(s, p, a)
}

func (m besideBase[M]) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	return m.inner.Compact(ctx, c)
}

// borrowing uses the Compact of Summarize in its own.
type borrowing struct {
	contexts.Base
	notes *contexts.Summarize
}

func (m borrowing) Compact(ctx context.Context, c contexts.Compaction) (contexts.Result, error) {
	return m.notes.Compact(ctx, c)
}

// onPurpose has the rules of Base, and says so.
type onPurpose struct{ borrowing }

func (m onPurpose) Abilities() contexts.Abilities {
	can := m.Base.Abilities()
	can.CallsOthers = true
	return can
}

// thirdTurn has its own ShouldCompact and Compact.
type thirdTurn struct{ contexts.Manager }

func (thirdTurn) ShouldCompact(s rollout.State, _ policy.Prompt, _ contexts.Agent) bool {
	return s.Messages.Len() > 6
}

func (thirdTurn) Compact(_ context.Context, c contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{Messages: c.Seed}, nil
}

type fromNothing struct{ contexts.Base }

func (fromNothing) Abilities() contexts.Abilities { return contexts.Abilities{} }

func TestAManagerThatLosesAbilitiesIsRefused(t *testing.T) {
	masks := mask(t, contexts.MaskConfig{Trigger: contexts.Turns{}})
	notes := summarize(t, contexts.SummarizeConfig{})
	triggered := contexts.Base{Trigger: contexts.Turns{Every: 3}}
	refusal := func(m contexts.Manager) error {
		_, err := agent.New(agent.Config{Policy: scripted.NewWindow(walker, 4400), Env: environment(t, envConfig{}), Context: m})
		return err
	}
	for i, m := range []contexts.Manager{
		besideBase[contexts.Manager]{inner: masks}, &besideBase[contexts.Manager]{triggered, masks},
		besideBase[*contexts.Summarize]{inner: notes}, borrowing{notes: notes},
		forwarding{inner: besideBase[contexts.Manager]{inner: masks}},
		borrowing{triggered, notes}, thirdTurn{borrowing{notes: notes}}, besideBase[contexts.Compactor]{triggered, masks},
	} {
		assert.ErrorContains(t, refusal(m), "hides the abilities of the manager in its field", i)
	}
	assert.ErrorContains(t, refusal(fromNothing{}), "begin with the Abilities() of contexts.Base")
	assert.Positive(t, walkWith(t, struct{ contexts.Manager }{onPurpose{borrowing{triggered, notes}}}, 0).Compactions)
	assert.NoError(t, refusal(struct {
		*contexts.Summarize
		fallback contexts.Manager
	}{notes, masks}), "it has the abilities of what it embeds")
}

func TestAWrapperOfNilIsRefused(t *testing.T) {
	var manager struct{ contexts.Manager }
	var trigger struct{ contexts.Trigger }
	for want, all := range map[string][]contexts.Manager{
		"the context manager .* wraps nil": {manager, forwarding{}, &thirdTurn{}, (*Recent)(nil), combine(t, manager), contexts.WithoutStep(manager)},
		"the trigger .* wraps nil": {
			contexts.KeepRecent{Trigger: trigger}, Recent{contexts.Base{Trigger: forwardingTrigger{}}}, Recent{contexts.Base{Trigger: (*contexts.Turns)(nil)}},
			summarize(t, contexts.SummarizeConfig{Trigger: contexts.NewAnyOf(trigger)}), mask(t, contexts.MaskConfig{Trigger: trigger}),
		},
	} {
		for i, m := range all {
			contexts.Member{Manager: m}.LacksTrigger() // a job asks this before it makes the agent
			_, err := agent.New(agent.Config{Policy: scripted.New(walker), Env: environment(t, envConfig{}), Context: m})
			require.Error(t, err, i)
			assert.Regexp(t, want, err.Error(), i)
		}
	}
}

type byPointer struct{ contexts.Manager }

func (*byPointer) Compact(context.Context, contexts.Compaction) (contexts.Result, error) {
	return contexts.Result{}, contexts.ErrDeclined
}

func TestAValueWithAMethodOfItsPointerIsNoManager(t *testing.T) {
	assert.NotImplements(t, (*contexts.Manager)(nil), byPointer{})
	assert.Implements(t, (*contexts.Manager)(nil), &byPointer{})
}

func TestAWrapperCanAddCompactionsToAManagerWithoutAny(t *testing.T) {
	for _, bare := range []contexts.Manager{contexts.Base{}, contexts.AppendOnly{}, contexts.Segments{Tokens: 400}, tools(t)} {
		assert.False(t, contexts.Compacts(struct{ contexts.Manager }{bare}), "%T", bare)
		assert.True(t, contexts.Compacts(combine(t, thirdTurn{bare})), "%T", bare)
		assert.Positive(t, walkWith(t, thirdTurn{bare}, 0).Compactions, "%T", bare)
	}
}

// askingAside asks in another goroutine, where nothing would recover a panic.
type askingAside struct{ contexts.Base }

func (askingAside) Compact(ctx context.Context, c contexts.Compaction) (_ contexts.Result, err error) {
	var all sync.WaitGroup
	all.Go(func() { _, err = c.AskOne(ctx, contexts.Question{Messages: []rollout.Message{rollout.User("Why?")}}) })
	all.Wait()
	return contexts.Result{Unchanged: true}, err
}

func TestAForgottenTriggerIsFound(t *testing.T) {
	for _, m := range []contexts.Manager{Recent{}, askingAside{}, contexts.KeepRecent{}, struct{ contexts.Manager }{Recent{}}} {
		assert.True(t, contexts.Member{Manager: m}.LacksTrigger(), "%T", m)
	}
	for _, m := range []contexts.Manager{nil, plain{}, tools(t), thirdTurn{Recent{}}, Recent{contexts.Base{Trigger: contexts.Turns{}}}, &contexts.Summarize{}} {
		assert.False(t, contexts.Member{Manager: m}.LacksTrigger(), "%T", m)
	}
}

func TestNoRequestForNotesShowsWhatAWrapperHides(t *testing.T) {
	var asked, leaked atomic.Int64
	server := func(ctx context.Context, c scripted.Call) ([]rollout.TokenID, error) {
		ids, err := walker(ctx, c)
		if strings.Contains(c.Text(), "Write exactly these parts") {
			asked.Add(1)
			leaked.Add(int64(strings.Count(c.Text(), "SECRET")))
		}
		time.Sleep(time.Second) // a request in the background arrives meanwhile
		return ids, err
	}
	synctest.Test(t, func(t *testing.T) {
		a, err := agent.New(agent.Config{
			Policy: scripted.NewWindow(server, 4400), MaxSteps: 14, MaxTokens: 100,
			Context: hiding{prefix(t, contexts.PrefixSummaryConfig{BackgroundTokens: 900})},
			Env:     environment(t, envConfig{Want: "42", Pages: map[string]string{"long": "SECRET" + strings.Repeat(" grass", 60)}}),
		})
		require.NoError(t, err)
		play(t, a)
	})
	assert.Positive(t, asked.Load())
	assert.Zero(t, leaked.Load())
}
